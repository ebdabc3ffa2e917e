import type { AutopilotHost, AutopilotStepOutcome } from '@lockstep/core/autopilot/autopilot';
import type { AutopilotStep } from '@lockstep/core/autopilot/step';
import type { AutopilotRules } from '@lockstep/core/autopilot/rules';
import type { NodeId } from '@lockstep/contract/ids';
import type { ReadableState } from '@lockstep/contract/state';
import { readAutopilotSettings, readDesiredMemberRole } from '@lockstep/engine-system/cluster-state';
import type { AutopilotSettings } from '@lockstep/engine-system/facts.generated';
import type { RequestAuditWriter } from '../../../request/audit/request-audit-writer.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import { logTaskFailure, toErrorLogFields, type Logger } from '../../../telemetry/log.ts';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { AutopilotCounts } from '../../../telemetry/metrics/metric-rows.ts';

export interface AuditedAutopilotHostOptions {
  /** Returns the system mount's state, or undefined while the node is sealed or its state is corrupt. */
  readonly state: () => ReadableState | undefined;
  /** Returns true while a snapshot restore is in the log but not yet installed. */
  readonly isRestoring: () => boolean;
  /** Generates a request id for the audit log. */
  readonly newId: () => string;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
  readonly log: Logger;
}

/**
 * Gives autopilot access to its stored settings and to the audit log. Before each step, it confirms
 * with a quorum that the settings are current, and writes an audit entry.
 */
export class AuditedAutopilotHost implements AutopilotHost {
  readonly #options: AuditedAutopilotHostOptions;
  readonly #lines = new WeakMap<AutopilotStep, Promise<RequestAuditWriter | undefined>>();
  #runtime: Pick<Runtime, 'confirmRead' | 'audit'> | undefined;
  #promoted = 0;
  #removed = 0;
  #failed = 0;

  constructor(options: AuditedAutopilotHostOptions) {
    this.#options = options;
  }

  /** Numbers of promotions, removals and failures since the process started. */
  get counts(): AutopilotCounts {
    return { promoted: this.#promoted, removed: this.#removed, failed: this.#failed };
  }

  /** Gives autopilot access to the audit log and to linearizable reads. Autopilot is paused until this is called. */
  connect(runtime: Pick<Runtime, 'confirmRead' | 'audit'>): void {
    this.#runtime = runtime;
  }

  rules(): AutopilotRules | undefined {
    const state = this.#options.state();
    return state === undefined ? undefined : toAutopilotRules(readAutopilotSettings(state));
  }

  mayVote(node: NodeId, byDefault: boolean): boolean {
    const state = this.#options.state();
    return state !== undefined && (readDesiredMemberRole(state, node)?.isVoter ?? byDefault);
  }

  pauseReason(): string | undefined {
    if (this.#runtime === undefined) return 'the node is starting';
    return this.#options.isRestoring() ? 'a restore is in progress' : undefined;
  }

  begin(step: AutopilotStep, proceed: (isAllowed: boolean) => void): void {
    const lines = this.#begin(step).catch((error: unknown) => {
      logTaskFailure(this.#options.log, 'autopilot-step-not-started', error);
      return undefined;
    });
    this.#lines.set(step, lines);
    void lines.then((begun) => proceed(begun !== undefined));
  }

  ended(step: AutopilotStep, outcome: AutopilotStepOutcome): void {
    if (outcome.kind !== 'changed') this.#failed++;
    else if (step.kind === 'promote') this.#promoted++;
    else if (step.kind === 'remove') this.#removed++;
    void this.#lines
      .get(step)
      ?.then((lines) => (lines === undefined ? undefined : auditOutcome(lines, outcome)))
      .catch((error: unknown) => this.#options.log.error('autopilot-not-audited', toErrorLogFields(error)));
  }

  async #begin(step: AutopilotStep): Promise<RequestAuditWriter | undefined> {
    if (this.#runtime === undefined) return undefined;
    await this.#runtime.confirmRead(this.#options.nowMs() + requestDeadlineMs);
    const { kind, node, membershipIndex, reason } = step;
    const lines = this.#runtime.audit.begin({
      operation: 'write',
      path: kind === 'switch' ? 'sys/regions/switch' : `sys/cluster/${kind}`,
      data: { node: String(node), if_membership_index: membershipIndex, reason },
      token: undefined,
      remoteAddress: '',
      transport: 'autopilot',
      requestId: this.#options.newId(),
    });
    const caller = { accessor: '', displayName: 'autopilot', policies: [] };
    await lines.writeRequest({ caller });
    return lines;
  }
}

function toAutopilotRules(settings: AutopilotSettings): AutopilotRules {
  return {
    lastContactMs: settings.lastContactSeconds * 1_000,
    lagEntriesMax: settings.maxTrailingLogs,
    stableMs: settings.serverStabilizationSeconds * 1_000,
    removesDead: settings.cleansUpDeadServers,
    deadMs: settings.deadServerLastContactSeconds * 1_000,
    votersMin: settings.minQuorum,
  };
}

async function auditOutcome(lines: RequestAuditWriter, outcome: AutopilotStepOutcome): Promise<void> {
  if (outcome.kind === 'changed') return await lines.writeResponse({ data: { membership_index: outcome.index } });
  const isUnknown = outcome.kind === 'unknown';
  await lines.writeError({
    kind: 'error',
    code: isUnknown ? 'outcome-unknown' : 'failed-precondition',
    messages: [isUnknown ? 'the membership change timed out' : outcome.text],
  });
}

/** Returns a getter for the system mount's state, which yields undefined while the state is unreadable. */
export function createSystemStateGetter(options: {
  readonly isReadable: () => boolean;
  readonly state: (mount: typeof rootNamespaceMounts.system) => ReadableState;
}): () => ReadableState | undefined {
  return () => (options.isReadable() ? options.state(rootNamespaceMounts.system) : undefined);
}
