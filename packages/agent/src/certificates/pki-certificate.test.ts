import { expect, it } from 'vitest';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import type { CertificateRequest } from '@lockstep/service/delivery/file-spec';
import type { Requester } from '../workload/options.ts';
import { requestCertificate } from './pki-certificate.ts';

it('generates none of the RSA keys that a stopped workload was waiting for', async () => {
  const names = { commonName: 'a', altNames: [], ipSans: [], uriSans: [], ttlSeconds: undefined };
  const request: CertificateRequest = { kind: 'certificate', mount: 'pki', role: 'a', keyType: 'rsa-2048', ...names };
  let signedCount = 0;
  const client: Requester = {
    request: async () => {
      signedCount++;
      return { kind: 'refused', code: 'denied', message: 'denied' };
    },
  };
  const stopped = new AbortController();
  const options = { signal: stopped.signal, keyQueue: new ConcurrencyLimiter({ inFlightMax: 1 }) };
  const requests = Array.from({ length: 5 }, () => requestCertificate(client, request, options));
  stopped.abort();
  await Promise.allSettled(requests);
  expect([signedCount, options.keyQueue.isIdle]).toEqual([1, true]);
});
