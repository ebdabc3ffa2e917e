import { Gauge, type Registry } from 'prom-client';

export interface ListenerCertificateStatus {
  readonly transport: string;
  /** The validity period of the certificate in use, in milliseconds since the Unix epoch. */
  readonly notBeforeMs: number;
  readonly expiresMs: number;
  /** The reason why the certificate files are unusable, if they are. */
  readonly reloadError: string | undefined;
}

/** Registers the gauges of the listeners' TLS certificates. `list` is called on each scrape. */
export function registerCertificateGauges(registry: Registry, list: () => readonly ListenerCertificateStatus[]): void {
  const register = (name: string, help: string, read: (status: ListenerCertificateStatus) => number): void => {
    const gauge: Gauge<'transport'> = new Gauge({
      name,
      help,
      labelNames: ['transport'],
      registers: [registry],
      collect: () => {
        for (const status of list()) gauge.set({ transport: status.transport }, read(status));
      },
    });
  };
  register(
    'lockstep_tls_certificate_expiry_timestamp_seconds',
    "Unix time at which the listener's certificate expires",
    ({ expiresMs }) => expiresMs / 1000,
  );
  register(
    'lockstep_tls_certificate_reload_failed',
    '1 while the certificate files are unusable and the listener keeps its previous certificate',
    ({ reloadError }) => Number(reloadError !== undefined),
  );
}
