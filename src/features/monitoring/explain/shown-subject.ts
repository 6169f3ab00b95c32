/** A subject of the plan as people read and type it: the API calls monitors and votes `seats`. */
export function shownSubject(subject: string): string {
  return subject === "seats" ? "mon" : subject;
}
