import type { LineFormatter, LineOrigin } from '@lockstep/audit/audit-broker';
import type { AuditLineFormat } from '@lockstep/audit/line-format';
import type { AuditLineType } from '@lockstep/audit/trail';
import type { NodeId } from '@lockstep/contract/ids';
import type { Member } from '@lockstep/core/raft/types';
import type { MessagePort } from 'node:worker_threads';
import type { WriteOutcome } from '../../apply/pending-writes.ts';
import { DeadlineTracker } from '../../apply/wait.ts';
import {
  createReadTimeoutError,
  type ReplicatedLog,
  type ReadTime,
  type RecordOptions,
} from '../../request/replication/replicated-log.ts';
import { toErrorLogFields } from '../../telemetry/log.ts';
import {
  type FormattedOrigin,
  type EngineTaskCall,
  getLineFormatIndex,
  type MainThreadMethods,
  type NodeStatus,
  type WorkerSettings,
} from './protocol.ts';
import { decodeOutcome } from './relay-codec.ts';
import { getClockOriginMs, ThreadChannel, toCloneableBytes } from './thread-channel.ts';
import type { ExternalSignRequest } from '../../request/runtime-features.ts';
import type { OffloadTask } from '../../offload/run-offloaded-function.ts';

/**
 * Audit lines that a worker sends at once, and from its backlog for each turn of the main thread.
 * A full batch of KV moves has about 100,000.
 */
const auditLinesPerTurnMax = 1_024;

/** Gives a request worker the services that exist once per node: the Raft log, the audit devices and the task pool. */
export class MainThreadClient implements ReplicatedLog {
  readonly channel: ThreadChannel<MainThreadMethods>;
  readonly waits: DeadlineTracker = new DeadlineTracker();
  status: NodeStatus = {
    canServeReads: false,
    isReady: false,
    isDraining: false,
    members: [],
    voterIds: [],
    epoch: 0,
    membersIndex: 0,
  };
  /** Added to a time of this thread's `performance.now()`, gives that of the main thread. */
  readonly #clockOffsetMs: number;
  /** The formats that the audit devices have needed so far. */
  readonly #lineFormats = new Map<number, AuditLineFormat>();
  /** The read confirmation that has not been sent yet. Every read that starts before it is sent may share it. */
  #unsentRead: Promise<ReadTime> | undefined;
  #lastTaskId = 0;
  /** Number of audit lines that were sent without waiting and have no result yet. New lines can overtake a backlog. */
  #pendingLineCount = 0;
  /** Resumes each line that waits to be sent. The running requests bound their number. */
  readonly #waitingLines: (() => void)[] = [];

  constructor(port: MessagePort, { mainClockOriginMs }: Pick<WorkerSettings, 'mainClockOriginMs'>) {
    this.#clockOffsetMs = getClockOriginMs() - mainClockOriginMs;
    this.channel = new ThreadChannel({
      port,
      beforeSend: () => {
        this.#unsentRead = undefined;
      },
      // An uncaught error ends this thread, and the main thread starts a new one.
      onFault: (error) => {
        throw error;
      },
    });
  }

  /** Returns the main thread's `performance.now()`. */
  mainNowMs(): number {
    return performance.now() + this.#clockOffsetMs;
  }

  listMembers(): readonly Member[] {
    return this.status.members;
  }

  listVoterIds(): readonly NodeId[] {
    return this.status.voterIds;
  }

  confirmRead(deadline: number): Promise<ReadTime> {
    const confirmed = (this.#unsentRead ??= this.channel.call('confirmRead', undefined));
    return this.waits.until<ReadTime>(
      deadline,
      (resolve, reject) => void confirmed.then(resolve, reject),
      (_, reject) => reject(createReadTimeoutError()),
    );
  }

  async record(transaction: Uint8Array, deadline: number, options: RecordOptions): Promise<WriteOutcome> {
    const write = {
      transaction: toCloneableBytes(transaction),
      deadline: deadline + this.#clockOffsetMs,
      options,
    };
    return decodeOutcome(await this.channel.call('record', write));
  }

  async waitForStandby(timeoutMs: number): Promise<readonly string[]> {
    const hasRegions = this.status.members.some(({ region }) => region !== undefined);
    return hasRegions ? await this.channel.call('waitForStandby', timeoutMs) : [];
  }

  /** Formats an audit line in this thread, and resolves when the main thread has written it to a device. */
  async recordAuditLine(type: AuditLineType, format: LineFormatter, origin?: LineOrigin): Promise<void> {
    const mustWait = this.#pendingLineCount >= auditLinesPerTurnMax;
    if (mustWait) await this.#waitToSendLine();
    else this.#pendingLineCount++;
    const formatted: (string | undefined)[] = [];
    try {
      // Each attempt adds a format, and there are only four.
      for (;;) {
        for (const [index, form] of this.#lineFormats) formatted[index] ??= format(form);
        const sent = typeof origin === 'object' ? this.#formatOrigin(origin) : origin;
        const missing = await this.channel.call('audit', [type, formatted, sent]);
        if (missing === undefined) return;
        const index = getLineFormatIndex(missing);
        if (!this.#lineFormats.has(index)) this.#lineFormats.set(index, missing);
      }
    } finally {
      if (!mustWait) this.#pendingLineCount--;
    }
  }

  #formatOrigin({ requestId, formatRequest }: Exclude<LineOrigin, string>): FormattedOrigin {
    const request: string[] = [];
    for (const [index, form] of this.#lineFormats) request[index] = formatRequest(form);
    return { requestId, request };
  }

  /** Waits for the main thread and not for the devices, so that the lines for a hung device still time out together. */
  #waitToSendLine(): Promise<void> {
    const resumeNext = (): void => {
      for (const resume of this.#waitingLines.splice(0, auditLinesPerTurnMax)) resume();
      if (this.#waitingLines.length > 0) ping();
    };
    const ping = (): void => void this.channel.call('ping', undefined).then(resumeNext, resumeNext);
    if (this.#waitingLines.length === 0) ping();
    return new Promise((resolve) => void this.#waitingLines.push(resolve));
  }

  // The casts are those of `WorkerPool`: only the caller knows the type of a task's result.
  run<R>(work: OffloadTask, _client?: unknown, tenant = ''): Promise<R> {
    return this.channel.call('runTask', { task: { ...work, module: work.module.href }, tenant }) as Promise<R>;
  }

  runSlow<R>(work: OffloadTask, client: string, signal: AbortSignal): Promise<R> {
    const id = ++this.#lastTaskId;
    const result = this.channel.call('runSlowTask', { id, task: { ...work, module: work.module.href }, client });
    return this.#forwardAbort(id, signal, result) as Promise<R>;
  }

  runEngineTask(task: EngineTaskCall, signal: AbortSignal): Promise<unknown> {
    const id = ++this.#lastTaskId;
    return this.#forwardAbort(id, signal, this.channel.call('runEngineTask', { ...task, id }));
  }

  signWithExternalKey(request: ExternalSignRequest, signal: AbortSignal): Promise<Uint8Array> {
    const id = ++this.#lastTaskId;
    const bytes = { publicKey: toCloneableBytes(request.publicKey), message: toCloneableBytes(request.message) };
    return this.#forwardAbort(id, signal, this.channel.call('signWithExternalKey', { ...request, ...bytes, id }));
  }

  #forwardAbort<R>(id: number, signal: AbortSignal, result: Promise<R>): Promise<R> {
    const abort = (): void => this.channel.notify('abortTask', id);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    return result.finally(() => signal.removeEventListener('abort', abort));
  }

  reportFault(source: 'request' | 'listener', error: unknown, requestId: string): void {
    this.channel.notify('reportFault', { source, fields: { request: requestId, ...toErrorLogFields(error) } });
  }
}
