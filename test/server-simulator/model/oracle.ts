// Judges a response by the states that its request may have seen. A rule is a function of one exact state, and the
// oracle evaluates it for each of them. If the results differ, the prediction is "unknown" and either response is
// right.
import type { Response, Timing } from '../client.ts';
import type { Register } from '../register.ts';
import { RequestFailure, requireOk, type World } from '../world.ts';

/** The greatest difference between the cluster time and the true time that the oracle accepts. */
export const clockErrorMsMax = 15_000;
/** With more possible states, the oracle accepts any response. */
const viewsMax = 300;

/** One state that a request may have seen. */
export interface View extends Timing {
  readonly get: <Value>(register: Register<Value>) => Value;
  /** Returns whether a condition holds, of which the clients may know only that it is possible. */
  readonly holds: (isCertain: boolean, isPossible?: boolean) => boolean;
}

/** The name of a rule that is not met, such as `expired`, or false. */
export type Reason = string | false;

export interface Rules<Data = unknown> {
  /** Returns why the request must be refused. */
  readonly refuses?: (view: View) => Reason;
  /** Returns what is wrong in a successful response. */
  readonly differs?: (view: View, response: Response<Data>) => Reason;
}

/**
 * Reports `wrongly-denied/NAME`, `wrongly-allowed/NAME/REASON` or `wrong-content/NAME/REASON`, unless some state
 * explains the response.
 */
export function judge<Data>({ fail }: World, name: string, response: Response<Data>, rules: Rules<Data>): void {
  if (!response.ok && !isDenied(response)) return;
  const violations = listOutcomes(response, (view) => {
    const reason = rules.refuses?.(view);
    if (!response.ok) return !reason && `wrongly-denied/${name}`;
    if (reason) return `wrongly-allowed/${name}/${reason}`;
    const difference = rules.differs?.(view, response);
    return difference && `wrong-content/${name}/${difference}`;
  });
  const first = violations.find((one) => one && one.startsWith('wrong-content')) ?? violations[0];
  const { receivedMs, status, body } = response;
  if (first && violations.every(Boolean))
    fail(first, `at ${(receivedMs / 1_000).toFixed(4)}: ${status} ${body.toString()}`);
}

/** Evaluates a rule in each possible state. The last outcome is undefined if there are too many. */
export function listOutcomes<Outcome>(timing: Timing, rule: (view: View) => Outcome): readonly (Outcome | undefined)[] {
  const outcomes = new Set<Outcome>();
  const paths = [new Array<number>()];
  for (const path of paths) {
    if (paths.length > viewsMax) return [...outcomes, undefined];
    let depth = 0;
    const choose = (count: number): number => {
      for (let other = 1; other < count && depth === path.length; other++) paths.push([...path, other]);
      return (path[depth++] ??= 0);
    };
    outcomes.add(rule(createView(timing, choose)));
  }
  return [...outcomes];
}

/** @param choose - Picks one of `count` possibilities. By default, writes in flight have not taken effect. */
export function createView(timing: Timing, choose: (count: number) => number = () => 0): View {
  const { sentMs, receivedMs, sentWallMs, receivedWallMs } = timing;
  const values = new Map();
  const get: View['get'] = (register) => {
    const possible = values.has(register) ? [] : [...new Set(register.listPossible(timing))];
    if (possible.length > 0) values.set(register, possible[choose(possible.length)]);
    return values.get(register);
  };
  const holds: View['holds'] = (isCertain, isPossible = true) => isCertain || (isPossible && choose(2) === 1);
  return { sentMs, receivedMs, sentWallMs, receivedWallMs, get, holds };
}

export function getNow({ cluster: { wallMs } }: World): Timing {
  return { sentMs: performance.now(), receivedMs: performance.now(), sentWallMs: wallMs, receivedWallMs: wallMs };
}

/** Returns the name of the first condition that holds. */
export function findReason(conditions: { readonly [reason: string]: boolean | undefined }): Reason {
  return Object.keys(conditions).find((reason) => conditions[reason]) ?? false;
}

/** Returns the first field that lacks its expected value. Absent, empty and zero values are equal. */
export function findDifference(actual: unknown, expected: object): Reason {
  const format = (value: unknown): string => JSON.stringify(value || []);
  const differs = ([name, value]: [string, unknown]) => format(Object(actual)[name]) !== format(value);
  return Object.entries(expected).find(differs)?.[0] ?? false;
}

type Expect = <Data>(name: string, isAllowed: boolean, pending: Promise<Response<Data>>) => Promise<Response<Data>>;

/**
 * Starts a sequence of requests on objects that no other step changes, and returns a function that judges each
 * response. That function ends the step after a rollback, an inconclusive response, or `validSeconds`.
 */
export function startSequence(world: World, validSeconds: number = Infinity): Expect {
  const { sentMs, sentWallMs } = getNow(world);
  return async (name, isAllowed, pending) => {
    const response = await pending;
    if (!isDenied(response) || response.status === 404) requireOk(response, name);
    if (hasGoneBack(world, sentMs) || world.cluster.wallMs + clockErrorMsMax > sentWallMs + 1_000 * validSeconds)
      throw new RequestFailure('the objects may be lost or expired');
    judge(world, name, response, { refuses: () => !isAllowed && 'forbidden' });
    if (response.ok !== isAllowed) throw new RequestFailure(name);
    return response;
  };
}

/**
 * Returns a function that ends the step unless a condition holds.
 * That is a violation unless a rollback or rewind explains it.
 */
export function startChecks(world: World, invariant: string): (holds: boolean, name: string, detail?: string) => void {
  const sentMs = performance.now();
  return (holds, name, detail = `since ${sentMs}`) => {
    if (holds) return;
    if (!hasGoneBack(world, sentMs)) world.fail(`${invariant}/${name}`, detail);
    throw new RequestFailure(name);
  };
}

/**
 * Reports whether a rule has refused the request, and not a fault, the pause after a rollback or the request's
 * duration.
 */
export function isDenied({ code, status, errors }: Response): boolean {
  if (/^standby region|lease resume|was in flight/.test(errors?.join() ?? '')) return false;
  return [400, 401, 403, 404].includes(status) || code === 'namespace-locked';
}

/**
 * After a second, a node checks the credential in a response again, and may withhold it although the request has
 * committed.
 */
export function mayBeWithheld({ sentMs, receivedMs }: Timing): boolean {
  return receivedMs - sentMs > 1_000;
}

export function hasGoneBack({ rollbacks, rewindsMs }: World, sinceMs: number): boolean {
  return rollbacks.some(({ endMs }) => endMs >= sinceMs) || rewindsMs.some((ms) => ms >= sinceMs);
}
