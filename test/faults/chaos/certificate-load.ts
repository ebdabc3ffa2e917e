import { X509Certificate } from 'node:crypto';
import type { Client, IssuedCertificate, Outcome } from '@lockstep/client/client';
import { pkiRoleName } from '../../support/pki-cluster.ts';
import { CertificateLedger } from './ledger.ts';

/** Outcome of one logical request, which may have been sent several times with the same idempotency key. */
interface Issuance {
  readonly commonName: string;
  /** Serial numbers that the cluster acknowledged. Each retry revokes and replaces the previous certificate. */
  readonly serials: readonly string[];
  /**
   * Whether any attempt had an unknown outcome. If so, the live certificate might not be in `serials`, because that
   * attempt may have replaced it.
   */
  readonly hasUnknown: boolean;
}

/** Maximum concurrent reads. */
const readersMax = 24;
/** Page size for listing serial numbers. */
const pageMax = 1_000;

/**
 * Workload that issues certificates with unique names. Every acknowledged certificate must remain readable on every
 * node, and an idempotency key must never have two live certificates.
 */
export class CertificateWorkload {
  /** All acknowledged certificates, issued with or without an idempotency key. */
  readonly ledger: CertificateLedger = new CertificateLedger();
  readonly #issues: Issuance[] = [];
  #names = 0;
  retried = 0;

  /** Issues a certificate without retries or an idempotency key. Returns whether it was acknowledged. */
  async issueOnce(client: Client): Promise<boolean> {
    const outcome = await client.issueCertificate({
      role: pkiRoleName,
      common_name: this.#nextName('single'),
      ttl: '24h',
    });
    if (outcome.kind === 'applied') {
      this.ledger.certificates.set(outcome.data.serial_number, outcome.data.certificate);
      return true;
    }
    this.ledger[outcome.kind]++;
    return false;
  }

  /** Sends the same request and idempotency key through every client, sequentially or concurrently. */
  async issueWithIdempotencyKey(
    clients: readonly Client[],
    { isConcurrent: isAtOnce }: { readonly isConcurrent: boolean },
  ): Promise<boolean> {
    const commonName = this.#nextName('keyed');
    const issue = (client: Client): Promise<Outcome<IssuedCertificate>> =>
      client.issueCertificate(
        { role: pkiRoleName, common_name: commonName, ttl: '24h' },
        { idempotencyKey: commonName },
      );
    const outcomes: Outcome<IssuedCertificate>[] = [];
    if (isAtOnce) outcomes.push(...(await Promise.all(clients.map(issue))));
    else for (const client of clients) outcomes.push(await issue(client));
    const serials: string[] = [];
    for (const outcome of outcomes) {
      if (outcome.kind !== 'applied') {
        this.ledger[outcome.kind]++;
        continue;
      }
      serials.push(outcome.data.serial_number);
      this.ledger.certificates.set(outcome.data.serial_number, outcome.data.certificate);
    }
    const hasUnknown = outcomes.some(({ kind }) => kind === 'unknown');
    this.#issues.push({ commonName, serials, hasUnknown });
    return serials.length > 0;
  }

  /**
   * Checks all stored certificates. Reports any request that has more than one live certificate, and any acknowledged
   * request that has none.
   */
  async check(client: Client): Promise<{ readonly stored: number; readonly violations: readonly string[] }> {
    const live = new Map<string, string[]>();
    const serials = (await this.#listSerials(client)).values();
    let stored = 0;
    const reader = async (): Promise<void> => {
      for (const serial of serials) {
        stored++;
        const { commonName, isRevoked } = await readCertificate(client, serial);
        const known = live.get(commonName) ?? [];
        live.set(commonName, isRevoked ? known : [...known, serial]);
        if (isRevoked) this.retried++;
      }
    };
    await Promise.all(Array.from({ length: readersMax }, reader));
    const violations = this.#issues.flatMap((issue) => findViolations(issue, live.get(issue.commonName) ?? []));
    return { stored, violations };
  }

  #nextName(kind: string): string {
    return `${kind}-${++this.#names}.chaos.example.com`;
  }

  async #listSerials(client: Client): Promise<readonly string[]> {
    const all: string[] = [];
    for (let after = ''; ; after = all.at(-1) ?? '') {
      const outcome = await client.request('list', 'pki/certs', { after, limit: pageMax });
      if (outcome.kind === 'refused' && outcome.code === 'not-found') return all;
      if (outcome.kind !== 'applied') throw new Error(`pki/certs: ${outcome.message}`);
      const { keys } = outcome.data;
      if (!Array.isArray(keys)) throw new Error('pki/certs lists no keys');
      all.push(...keys.map(String));
      if (keys.length < pageMax) return all;
    }
  }
}

function findViolations({ commonName, serials, hasUnknown }: Issuance, live: readonly string[]): readonly string[] {
  if (live.length > 1) return [`${commonName} has ${live.length} live certificates under one key`];
  const [one] = live;
  if (serials.length > 0 && one === undefined) return [`${commonName} was acknowledged, but no certificate is live`];
  if (one !== undefined && !hasUnknown && !serials.includes(one))
    return [`${commonName} was acknowledged as ${serials.join(' or ') || 'refused'}, but ${one} is live`];
  return [];
}

async function readCertificate(
  client: Client,
  serial: string,
): Promise<{ readonly commonName: string; readonly isRevoked: boolean }> {
  const outcome = await client.request('read', `pki/cert/${serial}`);
  if (outcome.kind !== 'applied') throw new Error(`pki/cert/${serial}: ${outcome.message}`);
  const { certificate, revocation_time: revokedAt } = outcome.data;
  if (typeof certificate !== 'string') throw new Error(`pki/cert/${serial} holds no certificate`);
  const { subject } = new X509Certificate(certificate);
  return { commonName: /CN=(\S+)/.exec(subject)?.[1] ?? '', isRevoked: Number(revokedAt) > 0 };
}
