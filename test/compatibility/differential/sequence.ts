import { randomBytes } from 'node:crypto';
import type { AdminResponse } from '@lockstep/dev-cluster/admin-call';
import { findAcceptedDifference } from './exceptions.ts';
import { isSuccess, listPrivilegesInResponse } from './grants.ts';
import { accessProbes } from './probes.ts';
import type { ApiRequest, Step } from './scenario.ts';
import type { DifferentialTestServers } from './servers.ts';
import { listVariablesInRequest, readResponseField, ScenarioClient } from './session.ts';

/**
 * The servers disagree, usually because only Lockstep granted something. The message lists the requests that led there.
 */
export class DivergenceError extends Error {
  /** The operation and the privilege that only Lockstep granted. Used to group similar failures. */
  readonly summary: string;

  constructor(summary: string, trace: readonly string[]) {
    super([summary, ...trace].join('\n    '));
    this.summary = summary;
  }
}

/** Counts the outcome of one compared request. */
export type OutcomeCounter = (operation: string, outcome: string) => void;

type Responses = readonly [lockstep: AdminResponse, openBao: AdminResponse];

/**
 * Runs one random sequence of test actions, such as logins and revocations, on Lockstep and OpenBao. Skips the
 * remaining actions once the two servers' states differ.
 */
export class CommandSequenceRunner {
  readonly #servers: DifferentialTestServers;
  readonly #lockstep: ScenarioClient;
  readonly #openBao: ScenarioClient;
  readonly #count: OutcomeCounter;
  readonly #probes: readonly ApiRequest[];
  readonly #trace: string[] = [];
  #isComparable = true;

  constructor(servers: DifferentialTestServers, count: OutcomeCounter, probes: readonly ApiRequest[] = []) {
    const variables = new Map([...servers.issuer.variables, ['run', generateName()], ['command', generateName()]]);
    this.#servers = servers;
    this.#lockstep = new ScenarioClient(servers.lockstep, variables);
    this.#openBao = new ScenarioClient(servers.openBao, variables);
    this.#count = count;
    this.#probes = [...accessProbes, ...probes];
  }

  /** Runs steps that must succeed on both servers. */
  async prepare(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      if ('issuer' in step) {
        this.#servers.issuer.update(step.issuer);
        continue;
      }
      const responses = await this.#send(step);
      if (!responses.every(isSuccess)) throw new Error(`setup failed: ${formatExchange(step, responses)}`);
    }
  }

  canRun(step: Step): boolean {
    return (
      this.#isComparable &&
      ('issuer' in step || listVariablesInRequest(step).every((name) => this.#lockstep.variables.has(name)))
    );
  }

  /**
   * Runs the steps of one test action on both servers, then compares which secrets each token can read.
   *
   * @throws {DivergenceError} if Lockstep grants more than OpenBao.
   */
  async run(operation: string, steps: readonly Step[]): Promise<void> {
    const command = generateName();
    this.#bind('command', command, command);
    for (const step of steps) {
      if (!this.canRun(step)) break;
      if ('issuer' in step) {
        this.#servers.issuer.update(step.issuer);
        this.#trace.push(JSON.stringify(step));
        continue;
      }
      const responses = await this.#send(step);
      this.#count(operation, this.#compare(operation, step, responses));
      this.#trace.push(formatExchange(step, responses));
    }
    const pending = this.#probes
      .filter((probe) => this.canRun(probe))
      .map(async (probe) => ({ probe, responses: await this.#send(probe) }));
    for (const { probe, responses } of await Promise.all(pending))
      this.#count('probe', this.#compare(`probe after ${operation}`, probe, responses));
  }

  async #send(request: ApiRequest): Promise<Responses> {
    const responses = await Promise.all([this.#lockstep.send(request), this.#openBao.send(request)]);
    for (const [variable, field] of Object.entries(request.save ?? {})) {
      const [lockstep, openBao] = responses.map((response) => readResponseField(response, field));
      if (typeof lockstep === 'string' && typeof openBao === 'string') this.#bind(variable, lockstep, openBao);
    }
    return responses;
  }

  #bind(variable: string, lockstep: string, openBao: string): void {
    this.#lockstep.variables.set(variable, lockstep);
    this.#openBao.variables.set(variable, openBao);
  }

  #compare(operation: string, request: ApiRequest, responses: Responses): string {
    const [lockstep, openBao] = responses;
    const isSame = isSuccess(lockstep) === isSuccess(openBao);
    if (!isSame && request.isIndependent !== true) this.#isComparable = false;
    const fail = (summary: string): never => {
      throw new DivergenceError(`${operation}: ${summary}`, [...this.#trace, formatExchange(request, responses)]);
    };
    if (!isSuccess(lockstep) && !isSame && request.mustAgree === true)
      fail(`OpenBao allows the request, Lockstep returns ${formatResponse(lockstep)}`);
    if (!isSuccess(lockstep)) return isSame ? 'denied' : `denied only by Lockstep: ${formatResponse(lockstep)}`;
    const expected = listPrivilegesInResponse(openBao);
    const excess = listPrivilegesInResponse(lockstep).find((grant) => !expected.includes(grant));
    if (excess === undefined) return 'allowed';
    const exception = findAcceptedDifference(request, openBao);
    if (exception !== undefined) return `exception: ${exception.reason}`;
    return fail(`Lockstep grants "${excess}", OpenBao returns ${formatResponse(openBao)}`);
  }
}

/**
 * Generates a unique name for test objects. The name need not be reproducible from the seed, because it does not affect
 * results.
 */
function generateName(): string {
  return `run${randomBytes(6).toString('hex')}`;
}

function formatExchange({ method, path, body, ...options }: ApiRequest, [lockstep, openBao]: Responses): string {
  const details = [body ?? {}, { ...options, isIndependent: undefined, mustAgree: undefined }]
    .map((part) => JSON.stringify(part))
    .filter((part) => part !== '{}');
  return `${[method, path, ...details].join(' ')} -> Lockstep ${formatResponse(lockstep)}, OpenBao ${formatResponse(openBao)}`;
}

/** Formats a response's status and errors without generated IDs, so that equal errors are counted together. */
function formatResponse({ status, body }: AdminResponse): string {
  const errors = Array.isArray(body['errors']) ? body['errors'].join(' ') : '';
  const message = errors
    .replaceAll(/\d errors? occurred:|to see why.*|\*/g, '')
    .replaceAll(/run[\da-f]{12}|[\da-f-]{36}/g, '…');
  return `${status} ${message}`.replaceAll(/\s+/g, ' ').trim();
}
