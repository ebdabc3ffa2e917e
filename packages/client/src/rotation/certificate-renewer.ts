import type { X509Certificate } from 'node:crypto';
import { computeUsableLifetimeMs } from './refresh-loop.ts';
import type { IssuedChain, PolledBundle, TrustBundle } from './trust-bundle.ts';

/** Maximum signatures that are checked to find a chain's roots. A bundle can hold hundreds of roots with one name. */
const candidateRootsMax = 16;

export type HeldCertificate<Issued> = Issued & {
  /** Both times are by the local clock. */
  readonly receivedAtMs: number;
  readonly renewAtMs: number;
  /** The bundle's `jwtKeyIds` before the certificate was issued. */
  readonly jwtKeyIds: readonly string[];
};

export interface Identity<Issued, Bundle> {
  readonly certificate: HeldCertificate<Issued>;
  readonly bundle: Bundle;
}

export interface RenewerOptions<Issued, Bundle extends TrustBundle> {
  readonly issue: (signal: AbortSignal) => Promise<Issued>;
  readonly polled: PolledBundle<Bundle>;
  /** Whether a certificate is refused if the bundle lacks its root. A service may trust other CAs than its own. */
  readonly requiresRoot: boolean;
  readonly parseCertificates: (pem: string) => readonly X509Certificate[];
  /** Returns the time in milliseconds since the Unix epoch. */
  readonly now: () => number;
  /** Returns when to renew a new certificate. */
  readonly pickRenewalTimeMs: (nowMs: number, lifetimeMs: number) => number;
  /** Schedules CPU-bound work. By default, the work runs at once. */
  readonly runStep?: <Result>(step: () => Result) => Promise<Result>;
  /** The identity of an earlier process. */
  readonly saved?: Identity<Issued, Bundle> | undefined;
}

/**
 * Decides when a certificate is replaced, for the client and the agent. It renews at half of the lifetime, and at once
 * if the root leaves the bundle or the issuer is tainted. It uses a certificate below a new root only after peers have
 * had time to fetch that root.
 *
 * The owner calls `renew` in a loop. When the polled bundle changes, it calls `updateBundle` and wakes that loop.
 */
export class CertificateRenewer<Issued extends IssuedChain, Bundle extends TrustBundle> {
  /** Called after each change of `current`. */
  readonly listeners: Set<(identity: Identity<Issued, Bundle>) => void> = new Set();
  readonly #options: RenewerOptions<Issued, Bundle>;
  #bundle: Bundle | undefined;
  /** When each root of the bundle appeared, by fingerprint. */
  #rootsSeenMs: ReadonlyMap<string, number> = new Map();
  #current: HeldCertificate<Issued> | undefined;
  /** The fingerprints of the current certificate's roots. They remain if all of them leave the bundle. */
  #currentRoots: readonly string[] = [];
  /** A certificate that waits until peers have its root. */
  #next: HeldCertificate<Issued> | undefined;

  constructor(options: RenewerOptions<Issued, Bundle>) {
    this.#options = options;
    this.#current = options.saved?.certificate;
    if (options.saved !== undefined) this.#setBundle(options.saved.bundle, 0);
    this.updateBundle();
  }

  /** The certificate may have expired. */
  get current(): Identity<Issued, Bundle> | undefined {
    return this.#current && this.#bundle && { certificate: this.#current, bundle: this.#bundle };
  }

  /** Returns the certificate's remaining lifetime, which is not positive if there is no valid one. */
  readonly getRemainingMs = (): number => (this.#current?.expiresMs ?? 0) - this.#options.now();

  /** Adopts the latest polled bundle. */
  updateBundle(): void {
    const { polled, now } = this.#options;
    if (polled.current === undefined || polled.current === this.#bundle) return;
    this.#setBundle(polled.current, now());
    this.#notify();
  }

  /**
   * Replaces the certificate if that is due, and returns the delay before the next call, in milliseconds.
   * Calls must not overlap.
   */
  async renew(signal: AbortSignal): Promise<number> {
    const { now, polled } = this.#options;
    if (this.#next !== undefined && this.#isDue(this.#next)) this.#next = undefined;
    if (this.#current === undefined || this.#hasLostRoot() || this.#isDue(this.#current))
      this.#next ??= await this.#issue(signal);
    if (this.#next !== undefined) {
      const roots = await this.#fetchRoots(this.#next);
      const waitMs = this.#getUsableTimeMs(this.#next, roots) - now();
      if (waitMs > 0) return waitMs;
      this.#current = this.#next;
      this.#currentRoots = roots;
      this.#next = undefined;
      this.#notify();
    }
    // Timers stand still while a machine is suspended, so compare with the wall clock at each interval.
    return Math.min((this.#current?.renewAtMs ?? 0) - now(), polled.intervalMs);
  }

  #setBundle(bundle: Bundle, seenMs: number): void {
    const fingerprints = bundle.roots.map(({ fingerprint256 }) => fingerprint256);
    this.#rootsSeenMs = new Map(fingerprints.map((id) => [id, this.#rootsSeenMs.get(id) ?? seenMs]));
    this.#bundle = bundle;
    const roots = this.#current === undefined ? [] : this.#findRoots(this.#current);
    if (roots.length > 0) this.#currentRoots = roots;
  }

  #hasLostRoot(): boolean {
    if (this.#currentRoots.length === 0) return this.#options.requiresRoot;
    return !this.#currentRoots.some((id) => this.#rootsSeenMs.has(id));
  }

  #isDue({ receivedAtMs, renewAtMs, issuerFingerprint = '', jwtKeyIds }: HeldCertificate<Issued>): boolean {
    return (
      this.#options.now() >= renewAtMs ||
      // The clock was set back, so `renewAtMs` may come after the expiry.
      this.#options.now() < receivedAtMs ||
      this.#bundle?.taintedFingerprints.includes(issuerFingerprint) === true ||
      jwtKeyIds.some((id) => this.#bundle?.jwtKeyIds.includes(id) !== true)
    );
  }

  async #issue(signal: AbortSignal): Promise<HeldCertificate<Issued>> {
    const { polled, issue, now, parseCertificates, pickRenewalTimeMs } = this.#options;
    const { jwtKeyIds } = polled.current ?? (await polled.read());
    const issued = await issue(signal);
    const nowMs = now();
    if (issued.expiresMs <= nowMs)
      throw new Error("the new certificate has already expired; check this machine's clock");
    const [leaf] = parseCertificates(issued.chain);
    const lifetimeMs = computeUsableLifetimeMs(Date.parse(leaf?.validFrom ?? ''), issued.expiresMs, nowMs);
    return { ...issued, jwtKeyIds, receivedAtMs: nowMs, renewAtMs: pickRenewalTimeMs(nowMs, lifetimeMs) };
  }

  /** Returns the roots of `next`, and reads the bundle again if it has none of them. */
  async #fetchRoots(next: Issued): Promise<readonly string[]> {
    const { polled, requiresRoot, runStep = async (step) => step() } = this.#options;
    const findRoots = (): readonly string[] => {
      this.updateBundle();
      return this.#findRoots(next);
    };
    let roots = await runStep(findRoots);
    if (!requiresRoot && this.#currentRoots.length === 0 && this.#hasCurrentIssuer(next)) return roots;
    // The first read may have started before the root was added.
    for (let reads = 0; roots.length === 0 && reads < 2; reads++) {
      await polled.read();
      roots = await runStep(findRoots);
    }
    if (roots.length > 0 || !requiresRoot) return roots;
    this.#next = undefined;
    throw new Error("the mount's trust bundle lacks the root of its issuer; import that root");
  }

  /**
   * Returns when peers should have a root of `next`. The wait takes at most half of the current certificate's remaining
   * time.
   */
  #getUsableTimeMs(next: HeldCertificate<Issued>, roots: readonly string[]): number {
    if (this.#current === undefined || this.#hasLostRoot()) return 0;
    const isAccepted =
      this.#currentRoots.length > 0
        ? this.#currentRoots.every((id) => roots.includes(id))
        : this.#hasCurrentIssuer(next);
    if (isAccepted) return 0;
    const sinceMs = Math.min(next.receivedAtMs, ...roots.map((id) => this.#rootsSeenMs.get(id) ?? Infinity));
    return Math.min(sinceMs + 2 * this.#options.polled.intervalMs, (sinceMs + this.#current.expiresMs) / 2);
  }

  #hasCurrentIssuer({ issuerFingerprint }: Issued): boolean {
    return issuerFingerprint !== undefined && issuerFingerprint === this.#current?.issuerFingerprint;
  }

  /**
   * Returns the fingerprints of the bundle's roots that have signed the chain.
   * A cross certificate gives a chain two roots.
   */
  #findRoots({ chain }: Issued): readonly string[] {
    const certificates = this.#options.parseCertificates(chain);
    return (this.#bundle?.roots ?? [])
      .flatMap((root) => certificates.filter((one) => one.checkIssued(root)).map((signed) => ({ root, signed })))
      .slice(0, candidateRootsMax)
      .filter(({ root, signed }) => signed.verify(root.publicKey))
      .map(({ root }) => root.fingerprint256);
  }

  #notify(): void {
    const { current } = this;
    if (current !== undefined) for (const listener of this.listeners) listener(current);
  }
}
