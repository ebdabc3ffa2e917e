import type { JsonObject } from '@lockstep/client/client';
import type { Report } from './report.ts';
import { Refusal, type Side } from './side.ts';

/** The source, target, options and report shared by all steps of an import. */
export interface Move {
  readonly from: Side;
  readonly to: Side;
  readonly report: Report;
  readonly isDryRun: boolean;
  /** Whether to overwrite differing target values with the source's. */
  readonly overwrites: boolean;
  /** Whether versions with the same number and timestamp count as equal without being read. */
  readonly goesByTimes: boolean;
  /** Whether to also replace conflicting version histories and keys. Set only while the mount is still forwarded. */
  readonly replaces?: boolean;
  /** Called with each resource's state as read from the source, or undefined if it does not exist. */
  readonly onRead?: (path: string, state: object | undefined) => void;
  /** Paths and field names of restrictions that the operator agrees to lose (`--accept-loss`). */
  readonly accepted?: ReadonlySet<string>;
  /** Whether to report objects missing from the target as differences instead of copying them. */
  readonly comparesOnly?: boolean;
  readonly parallel: number;
  /** Operator-supplied passwords and keys that Vault does not return, by API path. */
  readonly given: ReadonlyMap<string, JsonObject>;
}

/** Processes resources with bounded concurrency. A rejected request is reported and does not stop the others. */
export async function each<T>(
  { report, parallel }: Pick<Move, 'report' | 'parallel'>,
  things: AsyncIterable<T> | Iterable<T>,
  act: { readonly pathOf: (thing: T) => string; readonly move: (thing: T) => Promise<void> },
): Promise<void> {
  const iterator = Symbol.asyncIterator in things ? things[Symbol.asyncIterator]() : things[Symbol.iterator]();
  // Workers take turns pulling from the iterator, so listing never runs ahead of processing.
  let turn: Promise<unknown> = Promise.resolve();
  const next = async (): Promise<IteratorResult<T>> => {
    const asked = turn.then(async () => await iterator.next());
    turn = asked.catch(() => undefined);
    return await asked;
  };
  let isBrokenOff = false;
  const work = async (): Promise<void> => {
    for (let one = await next(); one.done !== true && !isBrokenOff; one = await next()) {
      const { value } = one;
      await told(report, act.pathOf(value), () => act.move(value)).catch((fault: unknown) => {
        // Stop all workers on a fatal error, such as an unreachable server.
        isBrokenOff = true;
        throw fault;
      });
    }
  };
  await Promise.all(Array.from({ length: parallel }, work));
}

/** Runs `action` and records an error response as a `failed` finding for `path`. */
export async function told(report: Report, path: string, act: () => Promise<void>): Promise<void> {
  try {
    await act();
  } catch (fault) {
    if (!(fault instanceof Refusal)) throw fault;
    report.find(path, 'failed', fault.message);
  }
}

/** Reports a restriction that this cluster would not enforce. It blocks a switch unless its path or all its fields are accepted. */
export function reportLoss(
  { report, accepted = new Set() }: Move,
  path: string,
  why: string,
  fields: readonly string[] = [],
): void {
  const isAccepted = accepted.has(path) || (fields.length > 0 && fields.every((field) => accepted.has(field)));
  report.find(path, isAccepted ? 'incomplete' : 'cannot-move', why);
}

/** Deletes a resource that the source lacks. Has no effect except during a switchover. */
export async function removeHere({ to, replaces }: Move, path: string): Promise<void> {
  if (replaces === true && (await to.ask('GET', path)) !== undefined) await to.ask('DELETE', path);
}

/** Lists the keys at a path. Returns an empty list if the path does not exist. */
export async function namesAt(side: Side, path: string): Promise<readonly string[]> {
  const { keys = [] } = (await side.ask('LIST', path)) ?? {};
  return Array.isArray(keys) ? keys.map(String) : [];
}
