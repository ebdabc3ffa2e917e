// What the steps of a certificate receive, and how they record their outcome.
import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { truncateText } from '@lockstep/contract/truncate-text';
import type { AcmeClient } from '../acme/client.ts';
import { AcmeError } from '../acme/responses.ts';
import type {
  Account,
  Certificate,
  IssuedCertificate,
  OrderHistory,
  PubliccaFact,
  Role,
  Version,
} from '../facts.generated.ts';
import { errorLengthMax, historyPeriodMs, stepRetryMsInitial, stepRetryMsMax } from '../limits.ts';
import { readRevocationList } from '../records.ts';

/** An order that the CA has not completed by then is abandoned. */
const orderAgeMsMax = 86_400_000;

export type Step = Decision<PubliccaFact>;

export interface StepContext {
  readonly call: Call;
  readonly certificate: Certificate;
  readonly role: Role;
  readonly account: Account;
  readonly client: AcmeClient;
  /** The history of the certificate's names at the account's CA. */
  readonly history: OrderHistory;
  readonly latest: (Version & IssuedCertificate) | undefined;
}

type Subject = Pick<StepContext, 'call' | 'certificate'>;

/** Records the changes of a step with `others`. The next step runs at once, unless `changes` has its time. */
export function proceed(
  { call, certificate }: Subject,
  changes: Partial<Certificate>,
  ...others: readonly PubliccaFact[]
): Step {
  const next = { ...certificate, nextStepMs: call.now, retries: 0, ...changes };
  const hasFailed = (changes.lastError ?? '') !== '';
  const released = releaseRevocations({ call, certificate }, hasFailed ? Infinity : next.nextStepMs);
  return { facts: [...others, ...released, { type: 'certificateWritten', ...next }], reply: {} };
}

/**
 * Returns the fact that starts the revocations of `rotate` now, if they wait for an order that cannot end in time.
 *
 * @param resumeMs - When the order continues. Infinity if it has failed or cannot start.
 */
export function releaseRevocations({ call, certificate }: Subject, resumeMs: number): readonly PubliccaFact[] {
  if (call.factVersion < 15 || resumeMs <= call.now) return [];
  const { name } = certificate;
  const { requestedMs } = readRevocationList(call.state, name);
  return call.now < requestedMs && requestedMs <= resumeMs ? [{ type: 'revocationsReleased', name }] : [];
}

/** Repeats the step later, with a delay that grows while nothing changes. A time in `changes` can only lengthen it. */
export function retry(subject: Subject, changes: Partial<Certificate>, ...others: readonly PubliccaFact[]): Step {
  const { retries } = subject.certificate;
  const backoffMs = computeBackoffMs(retries, stepRetryMsInitial, stepRetryMsMax);
  const nextStepMs = Math.max(subject.call.now + backoffMs, changes.nextStepMs ?? 0);
  return proceed(subject, { ...changes, nextStepMs, retries: retries + 1 }, ...others);
}

/** Ends the order. Its TXT values are then removed, and the order history decides when the next one starts. */
export function abandonOrder(subject: Subject, reason: string): Step {
  return proceed(subject, { order: undefined, waitingFor: '', lastError: shorten(reason) });
}

export function isOrderTooOld({ call, certificate }: Subject): boolean {
  return certificate.orderStartedMs + orderAgeMsMax < call.now;
}

/**
 * Records the failure of the CA or of a DNS server. It keeps the order unless that is too old, because a CA can fail
 * for one order only.
 *
 * @throws The error, if it is not a `LockstepError`.
 */
export function recordFailure(context: StepContext, error: unknown): Step {
  if (!(error instanceof LockstepError)) throw error;
  const { call, account, history } = context;
  const facts: PubliccaFact[] = [];
  if (error instanceof AcmeError && error.retryAfterMs !== undefined) {
    const retryAfterMs = Math.min(error.retryAfterMs, call.now + historyPeriodMs);
    facts.push({ type: 'historyWritten', ...history, retryAfterMs });
  }
  // A CA's staging environment forgets its accounts when it is reset.
  if (error instanceof AcmeError && error.problemType === 'accountDoesNotExist')
    facts.push({ type: 'accountWritten', ...account, url: '' });
  const order = isOrderTooOld(context) ? undefined : context.certificate.order;
  return retry(context, { order, lastError: shorten(error.message) }, ...facts);
}

export const shorten = (message: string): string => truncateText(message, 2 * errorLengthMax);
