import type { Question } from "./message.ts";
import { fold } from "./names.ts";

/** At most `maxQuestions` DNS questions are sent in one batch. The next batch follows after `pauseMs`. */
const maxQuestions = 64;
const pauseMs = 250;
/**
 * The maximum number of questions that wait to be sent. Only an attack makes the backlog much longer than one batch.
 */
const maxWaiting = 1_024;

/** Limits the rate of the questions that other hosts' packets cause us to send. */
export class QuestionBacklog {
  #waiting: Question[] = [];
  #notBefore = 0;

  due(): number {
    return this.#waiting.length > 0 ? this.#notBefore : Number.POSITIVE_INFINITY;
  }

  add(questions: readonly Question[]): void {
    if (questions.length === 0) return;
    const unique = new Map(
      [...this.#waiting, ...questions].map((one) => [`${one.type} ${fold(one.name)}`, one]),
    );
    this.#waiting = [...unique.values()].slice(0, maxWaiting);
  }

  take(now: number): Question[] {
    if (this.#waiting.length === 0 || now < this.#notBefore) return [];
    const taken = this.#waiting.splice(0, maxQuestions);
    this.#notBefore = taken.length === maxQuestions ? now + pauseMs : 0;
    return taken;
  }
}
