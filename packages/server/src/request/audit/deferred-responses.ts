import type { Reply } from '@lockstep/contract/engine';
import type { ReadSet } from '@lockstep/contract/read-set';
import type { RejectedRequest } from '../api-request.ts';
import type { RequestAuditWriter } from './request-audit-writer.ts';

/**
 * Deferred response lines that one attempt may write to the audit log without yielding first.
 * They take about a millisecond.
 */
const auditLinesWithoutYieldMax = 32;

/**
 * Holds the response lines of implied, nested and delegated requests until the outcome of their transaction is known.
 * Their request lines precede the commit, so that no recorded fact lacks a line.
 * A read set identifies one attempt of the enclosing request or timer.
 */
export class DeferredResponses {
  readonly #byAttempt = new WeakMap<ReadSet, (DeferredResponse & { isCommitted: boolean })[]>();
  readonly #findAttempt: () => ReadSet | undefined;
  readonly #toRefusal: RefusalConverter;
  readonly #waitForTurn: () => Promise<void>;

  /** @param findAttempt - Returns the read set of the running handler. */
  constructor(findAttempt: () => ReadSet | undefined, toRefusal: RefusalConverter, waitForTurn: () => Promise<void>) {
    this.#findAttempt = findAttempt;
    this.#toRefusal = toRefusal;
    this.#waitForTurn = waitForTurn;
  }

  /** Defers a response line. Outside an attempt, nothing would report the outcome, so the line is written at once. */
  async add(response: DeferredResponse, attempt: ReadSet | undefined = this.#findAttempt()): Promise<void> {
    if (attempt === undefined) return await response.lines.writeResponse(response.reply);
    const responses = this.#byAttempt.get(attempt) ?? [];
    responses.push({ ...response, isCommitted: false });
    this.#byAttempt.set(attempt, responses);
  }

  /** Reports whether an attempt has lines to write. Most have none, and can then avoid the promises of `write`. */
  has(attempt: ReadSet): boolean {
    return this.#byAttempt.has(attempt);
  }

  /** Marks the requests so far as successful, even if the attempt fails later. */
  markCommitted(attempt: ReadSet): void {
    for (const response of this.#byAttempt.get(attempt) ?? []) response.isCommitted = true;
  }

  /** Writes the lines of an attempt that has ended. Each request that was not committed gets `error`. */
  async write(attempt: ReadSet, error?: unknown): Promise<void> {
    const responses = this.#byAttempt.get(attempt);
    if (responses === undefined) return;
    this.#byAttempt.delete(attempt);
    // One log entry can end many attempts at once.
    if (responses.length > auditLinesWithoutYieldMax) await this.#waitForTurn();
    const failed = responses.find(({ isCommitted }) => !isCommitted);
    const refusal = failed && this.#toRefusal(error, failed.requestId);
    await Promise.all(
      responses.map(({ lines, reply, isCommitted }) =>
        isCommitted || refusal === undefined ? lines.writeResponse(reply) : lines.writeError(refusal),
      ),
    );
  }
}

interface DeferredResponse {
  readonly requestId: string;
  readonly lines: RequestAuditWriter;
  /** The reply to audit if the transaction is committed. */
  readonly reply: Reply;
}

type RefusalConverter = (error: unknown, requestId: string) => RejectedRequest['refusal'];
