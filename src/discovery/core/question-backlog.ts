import type { Question } from "./message.ts";
import { fold } from "./names.ts";

/** The maximum number of questions per step, and the delay before the next step sends more. */
const maxQuestions = 64;
const pauseMs = 250;
/** The maximum length of the backlog. It grows far beyond one step only in an attack. */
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
