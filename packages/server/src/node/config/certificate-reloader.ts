import { readFile } from 'node:fs/promises';
import { loadCertificates, loadKeyPair } from '@lockstep/client/tls-files';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { Logger } from '../../telemetry/log.ts';
import type { ListenerCertificateStatus } from '../../telemetry/metrics/certificate-gauges.ts';
import type { DynamicMembershipConfig, ListenerTls } from './config.ts';
import { findCertificateProblem, findValidityProblem, getValidityPeriod } from './listener-certificate.ts';

/** Interval between reads of a listener's certificate files. */
const certificateFilePollIntervalMs = 2_000;

interface CertificateReloaderOptions {
  readonly transport: 'http' | 'grpc';
  readonly tls: ListenerTls;
  readonly setCertificate: (tls: { readonly cert: string; readonly key: string }) => void;
  readonly log: Logger;
  readonly wallMs: () => number;
}

/**
 * Keeps a listener on the latest usable certificate in its files, until it is disposed.
 *
 * It polls the files' contents, because file system events miss replaced symbolic links and network volumes.
 */
export class CertificateReloader implements Disposable {
  readonly #options: CertificateReloaderOptions;
  readonly #timer: NodeJS.Timeout;
  #active: ListenerTls;
  /** The bytes of the files when they last had the active certificate. */
  #activeBytes: Buffer | undefined;
  #validity: ReturnType<typeof getValidityPeriod>;
  #lastProblem: string | undefined;
  #reportedProblem: string | undefined;
  #validityProblem: string | undefined;
  #pending: Promise<void> | undefined;

  constructor(options: CertificateReloaderOptions) {
    this.#options = options;
    this.#active = options.tls;
    this.#validity = getValidityPeriod(options.tls.certPem);
    this.#checkValidity();
    this.#timer = setInterval(() => {
      if (this.#pending === undefined) void this.#check();
    }, certificateFilePollIntervalMs).unref();
  }

  get status(): ListenerCertificateStatus {
    return {
      transport: this.#options.transport,
      ...this.#validity,
      reloadError: this.#reportedProblem,
    };
  }

  /** Reads the files now, and logs an error if they are unusable. Never rejects. */
  async reload(): Promise<void> {
    await this.#pending;
    await this.#check();
    this.#report();
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #check(): Promise<void> {
    this.#pending ??= this.#load()
      .catch((error: unknown) => getErrorMessage(error))
      .then((problem) => {
        // Report a problem only if two consecutive polls find it, because the certificate and key files are often
        // replaced one after the other.
        const isConfirmed = problem === undefined || problem === this.#lastProblem;
        this.#lastProblem = problem;
        this.#pending = undefined;
        if (isConfirmed && problem !== this.#reportedProblem) this.#report();
        this.#checkValidity();
      });
    return this.#pending;
  }

  /**
   * Logs once that the certificate in use is expired or not yet valid.
   * The node runs on, so that the cluster keeps a voter.
   */
  #checkValidity(): void {
    const { log, transport } = this.#options;
    const reason = this.#findValidityProblem(this.#active.certPem);
    if (reason !== undefined && reason !== this.#validityProblem)
      log.error('certificate-refused-by-clients', { transport, reason });
    this.#validityProblem = reason;
  }

  /** A node certificate is dated by the cluster time, not by this machine's clock, and its renewal reports problems. */
  #findValidityProblem(certPem: string): string | undefined {
    const { tls, wallMs } = this.#options;
    return tls.isNodeCertificate === true ? undefined : findValidityProblem(certPem, wallMs());
  }

  #report(): void {
    const { log, transport } = this.#options;
    this.#reportedProblem = this.#lastProblem;
    if (this.#lastProblem !== undefined)
      log.error('certificate-reload-failed', { transport, reason: this.#lastProblem });
  }

  /** Installs the certificate if it has changed. Returns the reason if it is unusable. */
  async #load(): Promise<string | undefined> {
    const { transport, setCertificate, log } = this.#options;
    const { files } = this.#active;
    if (files === undefined) return undefined;
    const [leafFile, ...issuerFiles] = files.chain;
    const [key, leaf, ...issuers] = await Promise.all([read(files.key), read(leafFile), ...issuerFiles.map(read)]);
    const bytes = Buffer.concat([key, leaf, ...issuers].map(({ content }) => content));
    if (this.#activeBytes?.equals(bytes) === true) return undefined;
    const { certPem, keyPem } = loadKeyPair(leaf, key);
    const next = { certPem: [certPem, ...issuers.map(loadCertificates)].join(''), keyPem, files };
    if (next.certPem === this.#active.certPem) {
      this.#activeBytes = bytes;
      return undefined;
    }
    const problem = findCertificateProblem(next.certPem) ?? this.#findValidityProblem(next.certPem);
    if (problem !== undefined) return `${leafFile}: ${problem}`;
    setCertificate({ cert: next.certPem, key: keyPem });
    this.#active = next;
    this.#activeBytes = bytes;
    this.#validity = getValidityPeriod(next.certPem);
    log.info('certificate-reloaded', { transport, expires: new Date(this.status.expiresMs).toISOString() });
    return undefined;
  }
}

/** Does not block the node, because the file may be on a network volume. */
async function read(file: string): Promise<{ readonly source: string; readonly content: Buffer }> {
  return { source: `the file ${file}`, content: await readFile(file) };
}

/** Starts a reloader for each listener that has a certificate in `config`. They stop when `opened` is disposed. */
export function startCertificateReloaders(
  {
    config,
    log,
    wallMs,
  }: Pick<CertificateReloaderOptions, 'log' | 'wallMs'> & {
    readonly config: Pick<DynamicMembershipConfig, 'http' | 'grpc'>;
  },
  listeners: Readonly<Record<'http' | 'grpc', Pick<CertificateReloaderOptions, 'setCertificate'>>>,
  opened: AsyncDisposableStack,
): readonly CertificateReloader[] {
  return (['http', 'grpc'] as const).flatMap((transport) => {
    const { tls } = config[transport];
    if (tls === undefined || tls === 'node-certificate') return [];
    const { setCertificate } = listeners[transport];
    return [opened.use(new CertificateReloader({ transport, tls, setCertificate, log, wallMs }))];
  });
}
