import type { X509Certificate } from 'node:crypto';
import type { JsonObject } from '@lockstep/client/client';
import { CertificateRenewer, type HeldCertificate, type Identity } from '@lockstep/client/rotation/certificate-renewer';
import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { type IssuedChain, splitCertificates } from '@lockstep/client/rotation/trust-bundle';
import { Secret } from '@lockstep/contract/secret';
import type { WatchChanges } from '../sources/source.ts';
import type { ItemHealth } from '../workload/item-health.ts';
import type { SourceValue } from '../workload/source-value.ts';
import type { RunStep } from '../workload/step-queue.ts';
import type { RenewalSchedule } from './renewal-schedule.ts';
import { type BundleLocation, type MountBundle, parseRoots, type TrustBundles } from './trust-bundles.ts';

export interface WorkloadCertificate extends IssuedChain {
  /** PKCS #8 PEM. */
  readonly key: Secret;
  readonly serialNumber: string;
  readonly spiffeId?: string;
  /** Further fields of a PKI role's response. */
  readonly pkiFields?: JsonObject;
}

/** The JSON form of a certificate and its bundle. */
export interface SavedCertificate {
  readonly certificate: HeldCertificate<Omit<WorkloadCertificate, 'key'> & { readonly key: string }>;
  readonly bundle: Omit<MountBundle, 'roots'> & { readonly roots: readonly string[] };
}

export interface RenewedCertificateOptions {
  /** Completes "cannot …" in error messages. */
  readonly action: string;
  readonly issue: (signal: AbortSignal) => Promise<WorkloadCertificate>;
  readonly schedule: RenewalSchedule;
  readonly bundles: TrustBundles;
  readonly location: BundleLocation;
  readonly changes: WatchChanges;
  readonly saved: SavedCertificate | undefined;
  readonly health: ItemHealth;
  readonly runStep: RunStep;
  readonly parseChain: (pem: string) => readonly X509Certificate[];
  readonly now: () => number;
  readonly onChange: () => void;
}

/** Connects a `CertificateRenewer` to the agent's shared bundles and events, and to a workload's state and health. */
export class RenewedCertificate {
  /** The path at which the holders of the bundle report it. */
  readonly reportPath: string;
  readonly #stopWatching: () => void;
  readonly #unsubscribe: () => Promise<void>;
  readonly #renewer: CertificateRenewer<WorkloadCertificate, MountBundle>;
  readonly #loop: RefreshLoop;
  #isBundleStepQueued = false;

  constructor(options: RenewedCertificateOptions) {
    const { saved, bundles, location, health, issue, now, runStep } = options;
    const resumed = saved && {
      certificate: { ...saved.certificate, key: Secret.fromText(saved.certificate.key) },
      bundle: { ...saved.bundle, roots: parseRoots(saved.bundle.roots) },
    };
    const { polled, getError, unsubscribe } = bundles.subscribe(location, () => this.#followBundle(options));
    this.#unsubscribe = unsubscribe;
    this.#renewer = new CertificateRenewer({
      issue,
      polled,
      requiresRoot: true,
      parseCertificates: options.parseChain,
      now,
      pickRenewalTimeMs: (nowMs, lifetimeMs) => options.schedule.pickTimeMs(nowMs, lifetimeMs),
      runStep,
      saved: resumed,
    });
    this.#renewer.listeners.add(options.onChange);
    const [eventPath, reportPath] =
      location.kind === 'pki' ? ['trust-bundle', 'trust-bundle/report'] : ['trust_bundle/web', 'trust_bundle/report'];
    this.reportPath = `${location.mount}/${reportPath}`;
    this.#stopWatching = options.changes(`${location.mount}/${eventPath}`, () => polled.wake());
    const renew = async (signal: AbortSignal): Promise<number> => {
      const delayMs = await this.#renewer.renew(signal);
      if (getError() !== undefined) throw new Error(getError());
      return delayMs;
    };
    this.#loop = health.startLoop(options.action, renew, this.#renewer.getRemainingMs);
  }

  /** The certificate may have expired. */
  get current(): Identity<WorkloadCertificate, MountBundle> | undefined {
    return this.#renewer.current;
  }

  /** Returns the certificate, its key and its bundle as the source of a file. */
  revealValue(): SourceValue | undefined {
    if (this.current === undefined) return undefined;
    const { expiresMs, serialNumber: version } = this.current.certificate;
    return { fields: buildCertificateFields(this.current), expiresMs, version };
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
  #followBundle({ runStep, health }: RenewedCertificateOptions): void {
    if (this.#isBundleStepQueued) return;
    this.#isBundleStepQueued = true;
    runStep(() => {
      this.#isBundleStepQueued = false;
      this.#renewer.updateBundle();
      if (this.current !== undefined) this.#loop.wake();
    }).catch(health.fail);
  }
}

function buildCertificateFields({ certificate, bundle }: NonNullable<RenewedCertificate['current']>): JsonObject {
  return {
    certificate: `${splitCertificates(certificate.chain)[0]}\n`,
    chain: certificate.chain,
    private_key: certificate.key.revealText(),
    trust_bundle: bundle.roots.join(''),
    serial_number: certificate.serialNumber,
    expiration: certificate.expiresMs / 1_000,
    ...certificate.pkiFields,
    ...(certificate.spiffeId === undefined ? {} : { spiffe_id: certificate.spiffeId }),
  };
}
