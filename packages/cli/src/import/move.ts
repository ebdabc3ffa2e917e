import type { JsonObject } from '@lockstep/client/client';
import type { Report } from './report.ts';
import { Refusal, type Side } from './side.ts';

/** What every part of a move works with. */
export interface Move {
  readonly from: Side;
  readonly to: Side;
  readonly report: Report;
  readonly isDryRun: boolean;
  /** What differs is made as it is in the old one. */
  readonly overwrites: boolean;
  /** A version of the same number and time is the same: neither side is asked what it holds. */
  readonly goesByTimes: boolean;
  /** The mount is still forwarded: a history of versions or a key that differs here is replaced too. */
  readonly replaces?: boolean;
  /** Is told how each thing was in the old Vault when it was read; undefined if it was not there. */
  readonly onRead?: (path: string, state: object | undefined) => void;
  /** Paths and field names of restrictions that the operator agrees to lose (`--accept-loss`). */
  readonly accepted?: ReadonlySet<string>;
  /** Reports an object that is missing here as a difference, instead of copying it. */
  readonly comparesOnly?: boolean;
  readonly parallel: number;
  /** Passwords and keys that no Vault tells, by the paths that they are written to. */
  readonly given: ReadonlyMap<string, JsonObject>;
}

/** Does one thing after another, some at once. What a server refuses is told, and the others go on. */
export async function each<T>(
  { report, parallel }: Pick<Move, 'report' | 'parallel'>,
  things: AsyncIterable<T> | Iterable<T>,
  act: { readonly pathOf: (thing: T) => string; readonly move: (thing: T) => Promise<void> },
): Promise<void> {
  const iterator = Symbol.asyncIterator in things ? things[Symbol.asyncIterator]() : things[Symbol.iterator]();
  // One asks for the next thing at a time; nothing is listed that nobody is free for.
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
        // A server is gone: the others stop as well.
        isBrokenOff = true;
        throw fault;
      });
    }
  };
  await Promise.all(Array.from({ length: parallel }, work));
}

/** A refusal becomes a finding of that path. */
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

/** For a thing that the old Vault doesn't have. Only a switch deletes it here. */
export async function removeHere({ to, replaces }: Move, path: string): Promise<void> {
  if (replaces === true && (await to.ask('GET', path)) !== undefined) await to.ask('DELETE', path);
}

/** The names in a list; none where there is nothing. */
export async function namesAt(side: Side, path: string): Promise<readonly string[]> {
  const { keys = [] } = (await side.ask('LIST', path)) ?? {};
  return Array.isArray(keys) ? keys.map(String) : [];
}
