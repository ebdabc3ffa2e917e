// A *poll* is a request that has changed nothing and delivered nothing. The first poll of its kind has the usual pair
// of lines, and the response line has a `poll_id`. A repetition has one short line with that ID.
//
// Only the reply shows whether a request is a poll, so a route with `mayBePoll` has its request line deferred. The line
// is still written before the request or one of its parts proposes a transaction, and before any other response line.
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { createLruCache } from '@lockstep/net/lru-cache';
import type { RequestAuditWriter } from './request-audit-writer.ts';

/** Time after which a poll has full lines again, so that a log whose older files are deleted explains itself. */
const fullLinesIntervalMs = 6 * 3_600_000;
/** Poll IDs that a node remembers, in about 4 MB. A host has one or two. A forgotten one costs a pair of full lines. */
const knownPollsMax = 20_000;

/** A request that may turn out to be a poll. */
export interface PollCandidate {
  readonly requestId: string;
  /** Writes its full lines. */
  readonly lines: RequestAuditWriter;
  readonly computeId: (content: string) => string;
  readonly writeShortLine: (pollId: string) => Promise<void>;
}

/** Decides which of a node's polls get a short line. */
export class RepeatedPolls {
  /** When a device accepted the full lines of each poll ID. */
  readonly #fullLinesMs = createLruCache<number>(knownPollsMax);
  /** The running requests by their IDs. */
  readonly #flushes = new Map<string, () => Promise<void>>();
  readonly #nowMs: () => number;

  /** @param nowMs - A monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns the writer of a candidate. */
  begin({ requestId, lines, computeId, writeShortLine }: PollCandidate): RequestAuditWriter {
    let isAdmitted = false;
    let requestLine: Promise<void> | undefined;
    const flushRequest = (): Promise<void> => (requestLine ??= lines.writeRequest());
    return {
      flushRequest,
      writeRequest: async () => {
        isAdmitted = true;
        this.#flushes.set(requestId, flushRequest);
      },
      writeResponse: async (reply, ...rest) => {
        this.#flushes.delete(requestId);
        const content = findPollContent(reply);
        const pollId = content === undefined ? undefined : computeId(content);
        if (pollId !== undefined && requestLine === undefined && this.#hasRecentFullLines(pollId))
          return await writeShortLine(pollId).catch(refusePoll);
        await flushRequest();
        await lines.writeResponse(pollId === undefined ? reply : addPollId(reply, pollId), ...rest);
        if (pollId !== undefined) this.#fullLinesMs.set(pollId, this.#nowMs());
      },
      writeError: async (...error) => {
        this.#flushes.delete(requestId);
        // The loss of the request line may be the error. Its response line is still due.
        if (isAdmitted) await Promise.allSettled([flushRequest()]);
        await lines.writeError(...error);
      },
    };
  }

  /**
   * Writes the request line of a running request, unless it has one. The request then also gets a full response line.
   *
   * @throws {LockstepError} `unavailable` if no device takes the line.
   */
  async flushRequest(requestId: string): Promise<void> {
    await this.#flushes.get(requestId)?.();
  }

  /** Gives the next poll of each ID full lines. Call it when a device opens, which has none of the earlier ones. */
  forget(): void {
    this.#fullLinesMs.clear();
  }

  #hasRecentFullLines(pollId: string): boolean {
    return this.#nowMs() - (this.#fullLinesMs.get(pollId) ?? -Infinity) < fullLinesIntervalMs;
  }
}

function findPollContent({ audited, warnings = [] }: Reply): string | undefined {
  return audited !== undefined && 'deliveries' in audited && warnings.length === 0 ? audited.pollContent : undefined;
}

function addPollId(reply: Reply, pollId: string): Reply {
  return { ...reply, audited: reply.audited && { ...reply.audited, pollId } };
}

/** A poll has had no effect, so its client may try another node, as after the loss of a request line. */
function refusePoll(cause: unknown): never {
  throw new LockstepError('unavailable', 'the request was refused because it could not be audited', { cause });
}
