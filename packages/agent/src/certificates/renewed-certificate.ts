import { computeUsableLifetimeMs, type RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { Secret } from '@lockstep/contract/secret';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import type { WatchChanges } from '../sources/source.ts';
import type { ItemHealth } from '../workload/item-health.ts';
import type { RunStep } from '../workload/step-queue.ts';
import type { RenewalSchedule } from './renewal-schedule.ts';
import {
  type BundleLocation,
  type PolledBundle,
  parseRoots,
  type TrustBundle,
  type TrustBundles,
} from './trust-bundles.ts';

export interface IssuedCertificate {
  /** The certificate in PEM, followed by its intermediate CAs. */
  readonly chain: string;
  /** PKCS #8 PEM. */
  readonly key: Secret;
  readonly serialNumber: string;
  readonly spiffeId?: string;
  /** The SHA-256 fingerprint of a PKI certificate's issuer. */
  readonly issuerFingerprint?: string;
  /** In milliseconds since the Unix epoch. */
  readonly expiresMs: number;
}

export interface HeldCertificate extends IssuedCertificate {
  /** Both times are by the local clock. */
  readonly receivedAtMs: number;
  readonly renewAtMs: number;
  /** The bundle's `jwtKeyIds` before the certificate was issued. */
  readonly jwtKeyIds: readonly string[];
}

/** The JSON form of a certificate and its bundle. */
export interface SavedCertificate {
  readonly certificate: Omit<HeldCertificate, 'key'> & { readonly key: string };
  readonly bundle: Omit<TrustBundle, 'roots'> & { readonly roots: readonly string[] };
}

export interface RenewedCertificateOptions {
  /** Completes "cannot …" in error messages. */
  readonly action: string;
  readonly issue: (signal: AbortSignal) => Promise<IssuedCertificate>;
  readonly schedule: RenewalSchedule;
  readonly bundles: TrustBundles;
  readonly location: BundleLocation;
  readonly changes: WatchChanges;
  readonly saved: SavedCertificate | undefined;
  readonly health: ItemHealth;
  readonly runStep: RunStep;
  readonly now: () => number;
  readonly onChange: () => void;
}

/**
 * A certificate with its trust bundle. It is renewed at half of its lifetime, and at once if its root leaves the bundle or its issuer
 * is tainted. A new certificate is used only if the bundle has its root, and only after peers have had time to fetch that root.
 */
export class RenewedCertificate {
  /** The path at which the holders of the bundle report it. */
  readonly reportPath: string;
  readonly #stopWatching: () => void;
  readonly #options: RenewedCertificateOptions;
  readonly #polled: PolledBundle;
  readonly #unsubscribe: () => Promise<void>;
  readonly #loop: RefreshLoop;
  /** When each root of the bundle appeared, by fingerprint. The roots of the first bundle have the time 0. */
  #rootsSeenMs: ReadonlyMap<string, number> = new Map();
  #current: HeldCertificate | undefined;
  /** A certificate that waits until peers have its root. */
  #next: HeldCertificate | undefined;
  #bundle: TrustBundle | undefined;
  #isCurrentTrusted = true;
  #isBundleStepQueued = false;

  constructor(options: RenewedCertificateOptions) {
    this.#options = options;
    const { saved, bundles, location, health, action } = options;
    if (saved !== undefined) {
      this.#setBundle({ ...saved.bundle, roots: parseRoots(saved.bundle.roots) });
      this.#current = { ...saved.certificate, key: Secret.fromText(saved.certificate.key) };
    }
    const subscription = bundles.subscribe(location, () => this.#followBundle());
    this.#polled = subscription.bundle;
    this.#unsubscribe = subscription.unsubscribe;
    const [eventPath, reportPath] =
      location.kind === 'pki' ? ['trust-bundle', 'trust-bundle/report'] : ['trust_bundle/web', 'trust_bundle/report'];
    this.reportPath = `${location.mount}/${reportPath}`;
    this.#stopWatching = options.changes(`${location.mount}/${eventPath}`, () => this.#polled.wake());
    this.#loop = health.startLoop(action, (signal) => this.#renew(signal));
    this.#setBundle(this.#polled.current ?? this.#bundle);
  }

  /** The certificate may have expired. */
  get current(): { readonly certificate: HeldCertificate; readonly bundle: TrustBundle } | undefined {
    return this.#current && this.#bundle && { certificate: this.#current, bundle: this.#bundle };
  }

  save(): SavedCertificate | undefined {
    if (this.current === undefined) return undefined;
    const { certificate, bundle } = this.current;
    return {
      certificate: { ...certificate, key: certificate.key.revealText() },
      bundle: { ...bundle, roots: bundle.roots.map(String) },
    };
  }

  async stop(): Promise<void> {
    this.#stopWatching();
    await Promise.all([this.#loop.stop(), this.#unsubscribe()]);
  }

  /** Takes the bundle in a step of its own, because thousands of certificates can share one. */
  #followBundle(): void {
    if (this.#isBundleStepQueued) return;
    this.#isBundleStepQueued = true;
    const { runStep, onChange, health } = this.#options;
    runStep(() => {
      this.#isBundleStepQueued = false;
      this.#setBundle(this.#polled.current ?? this.#bundle);
      onChange();
      if (this.#current !== undefined) this.#loop.wake();
    }).catch(health.fail);
  }

  #setBundle(bundle: TrustBundle | undefined): void {
    if (bundle === undefined) return;
    const seenMs = this.#bundle === undefined ? 0 : this.#options.now();
    const fingerprints = bundle.roots.map(({ fingerprint256 }) => fingerprint256);
    this.#rootsSeenMs = new Map(fingerprints.map((id) => [id, this.#rootsSeenMs.get(id) ?? seenMs]));
    this.#bundle = bundle;
    this.#isCurrentTrusted = this.#current === undefined || this.#findTrustedSinceMs(this.#current) < Infinity;
  }

  async #renew(signal: AbortSignal): Promise<number> {
    const { now, onChange } = this.#options;
    if (this.#next !== undefined && this.#isDue(this.#next)) this.#next = undefined;
    if (this.#current === undefined || !this.#isCurrentTrusted || this.#isDue(this.#current))
      this.#next ??= await this.#issue(signal);
    if (this.#next !== undefined) {
      const waitMs = await this.#getWaitForPeersMs(this.#next);
      if (waitMs > 0) return waitMs;
      [this.#current, this.#next, this.#isCurrentTrusted] = [this.#next, undefined, true];
      onChange();
    }
    if (this.#polled.health.error !== undefined) throw new Error(this.#polled.health.error);
    // Timers stand still while a machine is suspended, so compare with the wall clock at each interval.
    return Math.min((this.#current?.renewAtMs ?? 0) - now(), this.#polled.intervalMs);
  }

  #isDue({ receivedAtMs, renewAtMs, issuerFingerprint = '', jwtKeyIds }: HeldCertificate): boolean {
    return (
      this.#options.now() >= renewAtMs ||
      // The clock was set back, so `renewAtMs` may come after the expiry.
      this.#options.now() < receivedAtMs ||
      this.#bundle?.taintedFingerprints.includes(issuerFingerprint) === true ||
      jwtKeyIds.some((id) => this.#bundle?.jwtKeyIds.includes(id) !== true)
    );
  }

  async #issue(signal: AbortSignal): Promise<HeldCertificate> {
    const { jwtKeyIds } = this.#polled.current ?? (await this.#polled.read());
    const issued = await this.#options.issue(signal);
    const nowMs = this.#options.now();
    if (issued.expiresMs <= nowMs)
      throw new Error("the new certificate has already expired; check this machine's clock");
    const [leaf] = parseUntrustedCertificates(issued.chain, 'certificate');
    const lifetimeMs = computeUsableLifetimeMs(Date.parse(leaf?.validFrom ?? ''), issued.expiresMs, nowMs);
    return {
      ...issued,
      jwtKeyIds,
      receivedAtMs: nowMs,
      renewAtMs: this.#options.schedule.pickTimeMs(nowMs, lifetimeMs),
    };
  }

  /** Returns how long `next` must wait for peers to fetch its root. It waits for at most half of the current one's remaining time. */
  async #getWaitForPeersMs(next: HeldCertificate): Promise<number> {
    // A workload's steps run in order, so this one follows that of `#followBundle`.
    const findSinceMs = (): Promise<number> => this.#options.runStep(() => this.#findTrustedSinceMs(next));
    let sinceMs = await findSinceMs();
    // The first read may have started before the root was added.
    for (let reads = 0; sinceMs === Infinity && reads < 2; reads++) {
      await this.#polled.read();
      sinceMs = await findSinceMs();
    }
    if (sinceMs === Infinity) {
      this.#next = undefined;
      throw new Error(
        `the trust bundle of ${this.#polled.location.mount} lacks the root of its issuer; import that root`,
      );
    }
    if (this.#current === undefined || !this.#isCurrentTrusted) return 0;
    const usableMs = Math.min(sinceMs + 2 * this.#polled.intervalMs, (sinceMs + this.#current.expiresMs) / 2);
    return usableMs - this.#options.now();
  }

  /** Returns since when the bundle has had a root of the chain, or Infinity. A cross certificate gives a chain two roots. */
  #findTrustedSinceMs({ chain }: IssuedCertificate): number {
    const certificates = parseUntrustedCertificates(chain, 'certificate');
    const roots = (this.#bundle?.roots ?? []).filter((root) => certificates.some((one) => one.checkIssued(root)));
    return Math.min(...roots.map(({ fingerprint256 }) => this.#rootsSeenMs.get(fingerprint256) ?? 0));
  }
}
