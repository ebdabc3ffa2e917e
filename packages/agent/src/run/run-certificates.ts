import { RequestError } from '@lockstep/client/request-error';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import type { CertificateRequest, FileSpec } from '@lockstep/service/delivery/file-spec';
import { describePkiCertificate } from '../certificates/pki-certificate.ts';
import { RenewedCertificate } from '../certificates/renewed-certificate.ts';
import { TrustBundles } from '../certificates/trust-bundles.ts';
import { CarriedChecks } from '../changes/carried-checks.ts';
import { PollSchedule } from '../changes/poll-schedule.ts';
import { pollIntervalMsDefault } from '../sources/limits.ts';
import { ItemHealth } from '../workload/item-health.ts';
import { localMachine } from '../workload/machine.ts';
import type { Requester } from '../workload/options.ts';
import { getSourceKey, type SourceValue } from '../workload/source-value.ts';
import type { RunStep } from '../workload/step-queue.ts';

export interface RunCertificatesOptions {
  readonly client: Requester;
  readonly runStep: RunStep;
  readonly now: () => number;
  readonly log: (message: string) => void;
  /** Called when a certificate or its trust bundle has changed. */
  readonly onChange: () => void;
}

/** Keeps the certificates of one run's files current. Unlike an agent, it gives up if the first request fails. */
export class RunCertificates {
  readonly #options: RunCertificatesOptions;
  readonly #certificates = new Map<string, RenewedCertificate>();
  readonly #bundles: TrustBundles;
  readonly #keyQueue = new ConcurrencyLimiter({ inFlightMax: 1 });

  constructor(options: RunCertificatesOptions) {
    this.#options = options;
    const schedule = new PollSchedule(pollIntervalMsDefault);
    this.#bundles = new TrustBundles(schedule, new CarriedChecks(schedule));
  }

  /**
   * Obtains the certificates that `files` add.
   *
   * @throws {RequestError} Naming the first file whose certificate is refused.
   */
  async open(files: readonly FileSpec[], signal: AbortSignal): Promise<void> {
    for (const { name, sources } of files)
      for (const source of sources)
        if (source.kind === 'certificate' && !this.#certificates.has(getSourceKey(source)))
          this.#certificates.set(getSourceKey(source), await this.#obtain(source, `files.${name}`, signal));
  }

  getValue(request: CertificateRequest): SourceValue | undefined {
    return this.#certificates.get(getSourceKey(request))?.revealValue();
  }

  /** Stops the renewal of the certificates that `files` do not have. */
  async closeOthers(files: readonly FileSpec[]): Promise<void> {
    const used = new Set(files.flatMap(({ sources }) => sources.map(getSourceKey)));
    const unused = [...this.#certificates].filter(([key]) => !used.has(key));
    for (const [key] of unused) this.#certificates.delete(key);
    await Promise.all(unused.map(([, certificate]) => certificate.stop()));
  }

  async #obtain(request: CertificateRequest, origin: string, signal: AbortSignal): Promise<RenewedCertificate> {
    const { client, runStep, now, log, onChange } = this.#options;
    const first = Promise.withResolvers<void>();
    const health = new ItemHealth((error) => {
      if (error === undefined) return;
      const message = `${origin}: ${error}`;
      if (certificate.current !== undefined) log(message);
      else first.reject(new RequestError({ kind: 'refused', code: 'failed-precondition', message }));
    });
    const certificate: RenewedCertificate = new RenewedCertificate({
      ...describePkiCertificate(request, { client, bundleClient: client, keyQueue: this.#keyQueue }),
      bundles: this.#bundles,
      // A run has no subscription, so it polls the trust bundle.
      changes: () => () => undefined,
      saved: undefined,
      health,
      runStep,
      parseChain: localMachine.parseChain,
      now,
      onChange: () => {
        if (certificate.current !== undefined) first.resolve();
        onChange();
      },
    });
    try {
      await untilAborted(first.promise, signal);
      return certificate;
    } catch (error) {
      await certificate.stop();
      throw error;
    }
  }
}
