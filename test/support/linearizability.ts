/** One operation with its outcome, between two moments of one clock. */
export interface Call<Operation> {
  readonly operation: Operation;
  readonly start: number;
  /** null: no answer came, so it may take effect at any later time, or never. */
  readonly end: number | null;
}

/** The thing as one caller at a time would see it. States are compared by their JSON. */
export interface Model<State, Operation> {
  readonly initial: State;
  /** undefined: the operation cannot have had its outcome in this state. */
  step(state: State, operation: Operation): State | undefined;
}

/** One way in which things may have gone: the state, and which of the open calls have taken effect. */
interface Course<State> {
  readonly state: State;
  readonly done: readonly number[];
}

/**
 * The first call whose answer no order explains; null when the history is linearizable: each call takes effect at one
 * moment between its start and its end. It carries all possible courses along and lets a call take effect only when
 * an answer forces it, so the cost is exponential only in the calls that are open at once.
 */
export function unexplained<State, Operation>(
  model: Model<State, Operation>,
  history: readonly Call<Operation>[],
): Call<Operation> | null {
  const moments = history
    .flatMap((call, id) => [
      { at: call.start, ends: false, call, id },
      ...(call.end === null ? [] : [{ at: call.end, ends: true, call, id }]),
    ])
    .sort((a, b) => a.at - b.at || Number(a.ends) - Number(b.ends));
  const open = new Map<number, Operation>();
  let courses: Course<State>[] = [{ state: model.initial, done: [] }];
  for (const { ends, call, id } of moments) {
    if (ends) {
      courses = through(model, courses, open, id);
      if (courses.length === 0) return call;
      open.delete(id);
    } else open.set(id, call.operation);
  }
  return null;
}

/** All ways to go on with open calls until the answered one has taken effect. */
function through<State, Operation>(
  model: Model<State, Operation>,
  courses: readonly Course<State>[],
  open: ReadonlyMap<number, Operation>,
  answered: number,
): Course<State>[] {
  const found = new Map(courses.map((course) => [JSON.stringify(course), course]));
  // A Map's iterator also visits what is added meanwhile.
  for (const { state, done } of found.values()) {
    if (done.includes(answered)) continue;
    for (const [id, operation] of open) {
      const next = done.includes(id) ? undefined : model.step(state, operation);
      if (next === undefined) continue;
      const course = { state: next, done: [...done, id].sort((a, b) => a - b) };
      found.set(JSON.stringify(course), course);
    }
  }
  return [...found.values()]
    .filter(({ done }) => done.includes(answered))
    .map(({ state, done }) => ({ state, done: done.filter((id) => id !== answered) }));
}
