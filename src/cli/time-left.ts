/** Fewer rises are the steps of a short job, whose percentages tell nothing of time. */
const leastRises = 3;
const leastMs = 3_000;

interface Look {
  readonly percent: number;
  readonly at: number;
}

/** When a job ends, if it goes on at the pace at which its progress rose so far. */
export class TimeLeft {
  #first: Look | undefined;
  #last: Look | undefined;
  #rises = 0;

  /** Milliseconds; undefined until the pace is known, and once the job is later than that. */
  after(percent: number, now: number): number | undefined {
    this.#first ??= { percent, at: now };
    this.#last ??= this.#first;
    if (percent > this.#last.percent) {
      this.#last = { percent, at: now };
      this.#rises += 1;
    }
    const [first, last] = [this.#first, this.#last];
    if (this.#rises < leastRises || last.at - first.at < leastMs) return undefined;
    const end = last.at + ((100 - last.percent) * (last.at - first.at)) / (last.percent - first.percent);
    return end - now >= 1000 ? end - now : undefined;
  }
}
