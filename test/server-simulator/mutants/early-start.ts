import type { MutantRow } from '../mutant.ts';

/** One for each condition in docs/design/early-start.md. */
export const mutants: readonly MutantRow[] = [
  [
    'unconfirmed-write-forwarded',
    'early-start@three-nodes',
    'stale-leader/committed',
    ['/proposals/proposals.ts', 'const onlyInTerm = options?.onlyInTerm;', 'const onlyInTerm = undefined;'],
  ],
  [
    'unconfirmed-error-returned',
    'early-start@three-nodes',
    'stale-leader/error',
    [
      '/request/handle-request.ts',
      'await confirmFailure(runtime, inFlight, thrown)',
      "{ kind: 'error', error: thrown }",
    ],
  ],
  [
    'confirmation-of-another-term',
    'early-start@three-nodes',
    'stale-leader/error',
    ['/request/prerequisites.ts', '!this.#confirmer.isLeaderInTerm(term)', 'false'],
  ],
  [
    'unconfirmed-result-returned',
    'early-start@three-nodes',
    'stale-leader/result',
    ['/commit/decide-and-commit.ts', '!needsLog && inFlight.prerequisites.unconfirmedTerm !== undefined', 'false'],
    ['/steps/4-commit.ts', 'prerequisites.unconfirmedTerm !== undefined', "outcome.kind === 'retry'"],
  ],
  [
    'unconfirmed-external-call',
    'early-start@three-nodes',
    'stale-leader/external-call',
    ['/routing/local-routes.ts', 'engine.isWorkerSafe === true', 'true'],
    // The handler still waits for its request line.
    ['/request/handle-request.ts', 'if (!startsEarly) await prerequisites.wait();', 'await prerequisites.requestLine;'],
  ],
  [
    'proposal-before-request-line',
    'early-start',
    'unaudited-request/committed',
    ['/commit/decide-and-commit.ts', 'await prerequisites.requestLine;', ''],
  ],
  [
    'external-call-before-request-line',
    'early-start',
    'unaudited-request/external-call',
    ['/request/handle-request.ts', 'if (!startsEarly) await prerequisites.wait();', ''],
  ],
  [
    'response-without-request-line',
    'early-start@three-nodes',
    'unaudited-request/result',
    ['/steps/5-respond.ts', 'attempt.inFlight.prerequisites.waitForLines(responseLine)', 'responseLine'],
  ],
];
