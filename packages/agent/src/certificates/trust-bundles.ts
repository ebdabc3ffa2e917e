// Keeps the trust bundle of each mount current. All workloads of an agent share one poll of a mount.
import type { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { pickRenewalDelayMs, type RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { getStringListField } from '@lockstep/client/rotation/responses';
import { encodePem } from '@lockstep/x509/pem';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { listJwtKeys, listRoots, type SpiffeBundle } from '../socket/identity.ts';
import { ItemHealth } from '../workload/item-health.ts';
import { bundleRootsLengthMax } from '../workload/limits.ts';
import type { Requester } from '../workload/options.ts';
import { sendRequest } from '../workload/send-request.ts';

export interface TrustBundle {
  readonly sequence: number;
  readonly roots: readonly X509Certificate[];
  /** The SHA-256 fingerprints of a PKI mount's tainted issuers. */
  readonly taintedFingerprints: readonly string[];
  /** The IDs of a SPIFFE mount's JWT keys. A taint removes them, also if the roots belong to a parent mount and stay. */
  readonly jwtKeyIds: readonly string[];
  readonly spiffe?: { readonly own: SpiffeBundle; readonly domains: { readonly [name: string]: SpiffeBundle } };
}

export interface BundleLocation {
  /** `federated` is a SPIFFE mount with the bundles of its federated domains, which need a token. */
  readonly kind: 'pki' | 'spiffe' | 'federated';
  readonly mount: string;
  readonly client: Requester;
}

/** The bundles that an agent's workloads use. A bundle is polled while it has a subscriber. */
export class TrustBundles {
  readonly #intervalMs: number;
  readonly #polled = new Set<PolledBundle>();

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Calls `listener` when the bundle or its error changes. */
  subscribe(
    location: BundleLocation,
    listener: () => void,
  ): { readonly bundle: PolledBundle; readonly unsubscribe: () => Promise<void> } {
    const isSame = ({ location: { kind, mount, client } }: PolledBundle): boolean =>
      kind === location.kind && mount === location.mount && client === location.client;
    const bundle = [...this.#polled].find(isSame) ?? new PolledBundle(location, this.#intervalMs);
    this.#polled.add(bundle);
    bundle.listeners.add(listener);
    const unsubscribe = async (): Promise<void> => {
      if (!bundle.listeners.delete(listener) || bundle.listeners.size > 0) return;
      this.#polled.delete(bundle);
      await bundle.stop();
    };
    return { bundle, unsubscribe };
  }
}

export class PolledBundle {
  readonly location: BundleLocation;
  readonly listeners = new Set<() => void>();
  readonly health: ItemHealth = new ItemHealth(() => this.#notify());
  readonly #intervalMsMax: number;
  readonly #loop: RefreshLoop;
  readonly #stopped = new AbortController();
  #reading: Promise<TrustBundle> | undefined;
  current: TrustBundle | undefined;
  /** The configured interval, or the mount's refresh hint if that is shorter. */
  intervalMs: number;

  constructor(location: BundleLocation, intervalMs: number) {
    this.location = location;
    this.#intervalMsMax = intervalMs;
    this.intervalMs = intervalMs;
    this.#loop = this.health.startLoop(`read the trust bundle of ${location.mount}`, async () => {
      await this.read();
      return pickRenewalDelayMs(1.8 * this.intervalMs);
    });
  }

  /** Reads the bundle, or joins the read in progress. */
  read(): Promise<TrustBundle> {
    return (this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    }));
  }

  /** Polls now, or again after the poll in progress. */
  wake(): void {
    this.#loop.wake();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#loop.stop();
  }

  async #read(): Promise<TrustBundle> {
    const { kind, mount, client } = this.location;
    const read: ReadPath = (path) =>
      sendRequest(client, { operation: 'read', path: `${mount}/${path}` }, { signal: this.#stopped.signal });
    const { bundle, hintMs = Infinity } = await (kind === 'pki' ? readPkiBundle(read) : readSpiffeBundle(read, kind));
    if (bundle.roots.length === 0)
      throw new Error(`${mount} has no valid root certificate; import the root of its issuer with the sudo capability`);
    this.intervalMs = Math.min(this.#intervalMsMax, hintMs);
    if (this.current !== undefined && JSON.stringify(bundle) === JSON.stringify(this.current)) return this.current;
    this.current = bundle;
    this.#notify();
    return bundle;
  }

  #notify(): void {
    for (const listener of this.listeners) listener();
  }
}

type ReadPath = (path: string) => Promise<JsonObject>;

interface BundleResponse {
  readonly bundle: TrustBundle;
  readonly hintMs?: number;
}

async function readPkiBundle(read: ReadPath): Promise<BundleResponse> {
  const data = await read('trust-bundle');
  const roots = parseRoots(getStringListField(data, 'certificates'));
  const taintedFingerprints = getStringListField(data, 'tainted_fingerprints');
  return { bundle: { sequence: Number(data['sequence']), roots, taintedFingerprints, jwtKeyIds: [] } };
}

async function readSpiffeBundle(read: ReadPath, kind: 'spiffe' | 'federated'): Promise<BundleResponse> {
  const data = await read('trust_bundle/web');
  const own = decodeSpiffeBundle(data);
  const map = kind === 'federated' ? (await read('trust_bundle/map'))['trust_domains'] : {};
  const domains = Object.fromEntries(Object.entries(map ?? {}).map(([name, one]) => [name, decodeSpiffeBundle(one)]));
  const bundle = {
    sequence: Number(data['spiffe_sequence']),
    roots: parseRoots(listRoots(own).map((der) => encodePem('CERTIFICATE', der))),
    taintedFingerprints: [],
    jwtKeyIds: listJwtKeys(own).map(({ kid = '' }) => kid),
    spiffe: { own, domains },
  };
  return { bundle, hintMs: Number(data['spiffe_refresh_hint']) * 1_000 || Infinity };
}

/** @throws If the certificates, in PEM, are too large or have an unsupported key. */
export function parseRoots(roots: readonly string[]): readonly X509Certificate[] {
  const pem = roots.map((root) => root.trim()).join('\n');
  if (pem.length > bundleRootsLengthMax)
    throw new Error(`the trust bundle must have at most ${bundleRootsLengthMax} bytes of roots`);
  return pem === '' ? [] : parseUntrustedCertificates(pem, 'the trust bundle');
}

function decodeSpiffeBundle({ keys }: JsonObject): SpiffeBundle {
  if (!Array.isArray(keys)) throw new Error('the response is not a SPIFFE bundle');
  return { keys };
}
