import type { AutopilotMemberState } from '@lockstep/core/autopilot/autopilot-state';
import type { AutopilotQueryOutcome, Consensus } from '@lockstep/core/port';
import { Gauge, type Registry } from 'prom-client';

/** Registers Vault's gauges on the health of each member. As in Vault, only the leader reports them. */
export function registerMemberGauges(registry: Registry, consensus: Pick<Consensus, 'autopilot' | 'status'>): void {
  const listStates = async (): Promise<readonly AutopilotMemberState[]> => {
    if (consensus.status().raft.role !== 'leader') return [];
    const outcome = await new Promise<AutopilotQueryOutcome>((resolve) => consensus.autopilot(resolve));
    return outcome.kind === 'autopilot' ? outcome.condition.members : [];
  };
  const rows = [
    [
      'vault_autopilot_node_healthy',
      '1 if the member is healthy',
      'node_id',
      (state: AutopilotMemberState) => Number(state.unhealthyReason === ''),
    ],
    [
      'vault_raft_storage_follower_last_heartbeat_ms',
      'Time since the leader last heard from the member',
      'peer_id',
      (state: AutopilotMemberState) => state.sinceContactMs,
    ],
  ] as const;
  for (const [name, help, label, read] of rows) {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames: [label],
      registers: [registry],
      collect: async () => {
        const states = await listStates();
        gauge.reset();
        for (const member of consensus.status().members) {
          const state = states.find(({ node }) => node === member.node);
          if (state !== undefined) gauge.set({ [label]: member.name }, read(state));
        }
      },
    });
  }
}
