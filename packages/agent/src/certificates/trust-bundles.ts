// Keeps the trust bundle of each mount current. All workloads of an agent share one poll of a mount.
import type { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import {
  decodePkiTrust,
  decodeSpiffeBundle,
  decodeSpiffeTrust,
  PolledBundle,
  type SpiffeBundle,
  type TrustBundle,
} from '@lockstep/client/rotation/trust-bundle';
import { spiffeMount } from '@lockstep/service/names';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import type { CarriedChecks } from '../changes/carried-checks.ts';
import type { PollSchedule } from '../changes/poll-schedule.ts';
import { ItemHealth } from '../workload/item-health.ts';
import type { Requester } from '../workload/options.ts';
import { sendRequest } from '../workload/send-request.ts';

/** Maximum size of a mount's roots in PEM, which fits Mozilla's root store. A pod's author chooses the mount. */
const bundleRootsLengthMax = 256 * 1024;

export interface MountBundle extends TrustBundle {
  readonly sequence: number;
  readonly spiffe?: { readonly own: SpiffeBundle; readonly domains: { readonly [name: string]: SpiffeBundle } };
}

export interface BundleLocation {
  /** `federated` is a SPIFFE mount with the bundles of its federated domains, which need a token. */
  readonly kind: 'pki' | 'spiffe' | 'federated';
  readonly mount: string;
  readonly client: Requester;
}

interface SharedBundle {
  readonly location: BundleLocation;
  readonly polled: PolledBundle<MountBundle>;
  readonly health: ItemHealth;
}

export interface BundleSubscription {
  readonly polled: PolledBundle<MountBundle>;
  /** Returns the error of the last poll, if it failed. */
  readonly getError: () => string | undefined;
  readonly unsubscribe: () => Promise<void>;
}

/** The bundles that an agent's workloads use. A bundle is polled while it has a subscriber. */
export class TrustBundles {
  readonly #schedule: PollSchedule;
  readonly #checks: CarriedChecks;
  readonly #shared = new Set<SharedBundle>();

  constructor(schedule: PollSchedule, checks: CarriedChecks) {
    this.#checks = checks;
    this.#schedule = schedule;
  }

  /** Calls `listener` when the bundle or its error changes. */
  subscribe(location: BundleLocation, listener: () => void): BundleSubscription {
    const isSame = ({ location: { kind, mount, client } }: SharedBundle): boolean =>
      kind === location.kind && mount === location.mount && client === location.client;
    const shared = [...this.#shared].find(isSame) ?? this.#startPolling(location);
    const { polled, health } = shared;
    this.#shared.add(shared);
    polled.listeners.add(listener);
    const unsubscribe = async (): Promise<void> => {
      if (!polled.listeners.delete(listener) || polled.listeners.size > 0) return;
      this.#shared.delete(shared);
      await polled.stop();
    };
    return { polled, getError: () => health.error, unsubscribe };
  }

  #startPolling(location: BundleLocation): SharedBundle {
    const health = new ItemHealth(() => {
      for (const listener of polled.listeners) listener();
    });
    const isOfServices = location.kind !== 'pki' && `${location.mount}/` === spiffeMount;
    let held: JsonObject | undefined;
    const read = async (signal: AbortSignal): Promise<MountBundle> => {
      if (held === undefined || !isOfServices || !(await this.#checks.confirmBundle(held, signal)))
        held = await readFromMount(location, location.kind === 'pki' ? 'trust-bundle' : 'trust_bundle/web', signal);
      return await completeBundle(location, held, signal);
    };
    const polled: PolledBundle<MountBundle> = new PolledBundle({
      mount: location.mount,
      read,
      getIntervalMsMax: () => this.#schedule.intervalMs,
      startLoop: (poll) =>
        health.startLoop(`read the trust bundle of ${location.mount}`, async () => {
          const delayMs = await poll();
          // A mount can ask for a shorter interval.
          return polled.intervalMs < this.#schedule.intervalMs ? delayMs : this.#schedule.getDelayMs();
        }),
    });
    return { location, polled, health };
  }
}

function readFromMount({ mount, client }: BundleLocation, path: string, signal: AbortSignal): Promise<JsonObject> {
  return sendRequest(client, { operation: 'read', path: `${mount}/${path}` }, { signal });
}

/** Decodes the mount's own bundle, and reads those of its federated domains. */
async function completeBundle(location: BundleLocation, data: JsonObject, signal: AbortSignal): Promise<MountBundle> {
  const { kind } = location;
  if (kind === 'pki') return { ...decodePkiTrust(data, parseRoots), sequence: Number(data['sequence']) };
  const map = kind === 'federated' ? (await readFromMount(location, 'trust_bundle/map', signal))['trust_domains'] : {};
  const domains = Object.fromEntries(Object.entries(map ?? {}).map(([name, one]) => [name, decodeSpiffeBundle(one)]));
  const spiffe = { own: decodeSpiffeBundle(data), domains };
  return { ...decodeSpiffeTrust(data, parseRoots), sequence: Number(data['spiffe_sequence']), spiffe };
}

/** @throws If the certificates, in PEM, are too large or have an unsupported key. */
export function parseRoots(roots: readonly string[]): readonly X509Certificate[] {
  const pem = roots.map((root) => root.trim()).join('\n');
  if (pem.length > bundleRootsLengthMax)
    throw new Error(`the trust bundle must have at most ${bundleRootsLengthMax} bytes of roots`);
  return pem === '' ? [] : parseUntrustedCertificates(pem, 'the trust bundle');
}
