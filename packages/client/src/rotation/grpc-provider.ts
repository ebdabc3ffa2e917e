import type { experimental } from '@grpc/grpc-js';
import type { ManagedCertificate, TlsOptions } from './managed-certificate.ts';

/** Adapts a managed certificate to the interface through which grpc-js reloads certificates. */
export function createGrpcCertificateProvider(
  certificate: Pick<ManagedCertificate, 'tlsOptions' | 'onChange'>,
): experimental.CertificateProvider {
  const subscriptions = new Map<object, () => void>();
  const add = <Update>(listener: (update: Update) => void, convert: (options: TlsOptions) => Update): void => {
    const send = (): void => listener(convert(certificate.tlsOptions()));
    subscriptions.set(listener, certificate.onChange(send));
    // Defer the first update, because a grpc-js server misses updates that arrive while it is still adding its
    // listeners.
    queueMicrotask(send);
  };
  const remove = (listener: object): void => {
    subscriptions.get(listener)?.();
    subscriptions.delete(listener);
  };
  return {
    addCaCertificateListener: (listener) => add(listener, ({ ca }) => ({ caCertificate: Buffer.from(ca) })),
    addIdentityCertificateListener: (listener) =>
      add(listener, ({ cert, key }) => ({ certificate: Buffer.from(cert), privateKey: Buffer.from(key) })),
    removeCaCertificateListener: remove,
    removeIdentityCertificateListener: remove,
  };
}
