// A program may use an SVID or a token that its definition does not mention, so no write removes one silently.
import type { ServiceDefinition, ServiceDelivery } from '@lockstep/reports/service-reports';

interface DeclaredService {
  readonly definition: ServiceDefinition;
  readonly delivery: ServiceDelivery;
}

const hasCredential = ({ spiffe }: ServiceDelivery, kind: 'svid' | 'token'): boolean =>
  spiffe?.identity?.includes(kind) ?? true;

/**
 * Returns the delivery to store. A service that 0.1.0-rc.1 ran on hosts keeps both credentials until its definition has
 * `identity`.
 */
export function keepEarlierIdentity(
  { definition, delivery }: DeclaredService,
  before: DeclaredService | undefined,
): ServiceDelivery {
  const hadBoth =
    before !== undefined && 'hosts' in before.definition.runs_on && before.delivery.spiffe?.identity === undefined;
  if (!hadBoth || definition.identity !== undefined || delivery.spiffe === null) return delivery;
  const { identity: _, relay_identity: __, ...spiffe } = delivery.spiffe;
  return { ...delivery, spiffe };
}

/**
 * Warns of each credential that a write removes, and of each new peer that has no SVID with which to call the service.
 */
export function listIdentityWarnings(
  { definition, delivery }: DeclaredService,
  before: DeclaredService | undefined,
  findPeer: (name: string) => DeclaredService | undefined,
): readonly string[] {
  const removed = (['svid', 'token'] as const).filter(
    (kind) => before !== undefined && hasCredential(before.delivery, kind) && !hasCredential(delivery, kind),
  );
  const peers = (definition.peers ?? []).filter((name) => {
    const peer = before?.definition.peers?.includes(name) === true ? undefined : findPeer(name);
    return peer !== undefined && !hasCredential(peer.delivery, 'svid');
  });
  return [
    ...removed.map(
      (kind) => `the service no longer receives its ${kind}; if the program uses it, add "${kind}" to identity`,
    ),
    ...peers.map((name) => `the peer "${name}" receives no SVID; add "svid" to identity in its definition`),
  ];
}
