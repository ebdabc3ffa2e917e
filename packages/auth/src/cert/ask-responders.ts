import type { X509Certificate } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type OcspQuestion, type OcspStatus, readOcspResponse, writeOcspRequest } from '@lockstep/x509/ask-ocsp';
import type { Chain } from '@lockstep/x509/path/chain-builder';
import { roleKey } from '../roles/role-name.ts';
import { parseSupported } from './anchors.ts';
import type { TrustedCertificate } from './facts.generated.ts';
import {
  answerMsMax,
  clockSkewMs,
  ocspAgeMsMax,
  ocspAnswerBytesMax,
  ocspCacheUsual,
  ocspServersMax,
} from './limits.ts';
import { readConfig } from './settings.ts';
import { certificatesIn } from './trusted.ts';

/** Reports whether the certificate passes the OCSP check (RFC 6960) that the role requires, if any. */
export async function isGoodByOcsp(
  call: Call,
  role: TrustedCertificate,
  holder: X509Certificate,
  [leaf, issuer]: Chain,
): Promise<boolean> {
  // A directly trusted leaf has no known issuer, so it cannot be checked.
  if (!role.ocspEnabled || leaf === undefined || issuer === undefined) return true;
  const question = { issuer, serial: leaf.serial };
  const known = call.keep('ocsp', () => new Answers());
  // Cache per role version, because each version may trust different responders.
  const key = [role.name, call.state.version(roleKey(role.name)), issuer.fingerprint, leaf.serial].join(' ');
  const remembered = known.find(key, call.now);
  if (remembered !== undefined) return remembered;
  const servers = role.ocspServers.length > 0 ? role.ocspServers : respondersOf(holder);
  const answers = await askAll(call, role, { question, servers });
  if (answers.some(({ status }) => status === 'revoked')) return false;
  const isAnswered = answers.length > 0 && (!role.ocspQueryAllServers || answers.length === servers.length);
  const isGood = isAnswered && answers.every(({ status }) => status === 'good');
  const untilMs = Math.min(...answers.map(({ nextUpdateMs }) => nextUpdateMs ?? 0));
  if (isGood) known.keep(key, { untilMs, max: readConfig(call).ocspCacheSize });
  return isGood || (role.ocspFailOpen && !answers.some(({ status }) => status === 'unknown'));
}

/** Queries responders in order until one responds, or all in parallel if the role requires it. */
async function askAll(
  call: Call,
  role: TrustedCertificate,
  { question, servers }: { readonly question: OcspQuestion; readonly servers: readonly string[] },
): Promise<readonly OcspStatus[]> {
  if (role.ocspQueryAllServers) {
    const answers = await Promise.all(servers.map((url) => ask(call, role, { question, url })));
    return answers.filter((answer) => answer !== undefined);
  }
  for (const url of servers) {
    const answer = await ask(call, role, { question, url });
    if (answer !== undefined) return [answer];
  }
  return [];
}

/** Queries one OCSP responder. Returns undefined if its response is missing, invalid or stale. */
async function ask(
  call: Call,
  role: TrustedCertificate,
  { question, url }: { readonly question: OcspQuestion; readonly url: string },
): Promise<OcspStatus | undefined> {
  try {
    const answer = await call.fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/ocsp-request', accept: 'application/ocsp-response' },
      body: writeOcspRequest(question),
      timeoutMs: answerMsMax,
      answerBytesMax: ocspAnswerBytesMax,
    });
    const der = new Uint8Array(await answer.arrayBuffer());
    const alsoTrusted = parseSupported(certificatesIn(role.ocspCaCertificates).map(({ raw }) => raw));
    const said = readOcspResponse(der, question, { alsoTrusted, nowMs: call.now });
    const expiresMs = said.nextUpdateMs ?? said.thisUpdateMs + ocspAgeMsMax;
    const isCurrent = said.thisUpdateMs <= call.now + clockSkewMs && expiresMs + clockSkewMs > call.now;
    return said.status === 'revoked' || (answer.ok && isCurrent) ? said : undefined;
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

function respondersOf(holder: X509Certificate): readonly string[] {
  const urls = (holder.infoAccess ?? '').matchAll(/^OCSP - URI:(https?:\/\/\S+)$/gm);
  return [...urls].map(([, url = '']) => url).slice(0, ocspServersMax);
}

/** Per-node cache of `good` OCSP results, valid until their nextUpdate time. Other results are never cached. */
class Answers {
  readonly #untilMs = new Map<string, number>();

  find(key: string, nowMs: number): true | undefined {
    const untilMs = this.#untilMs.get(key);
    if (untilMs !== undefined && nowMs < untilMs) return true;
    this.#untilMs.delete(key);
    return undefined;
  }

  keep(key: string, { untilMs, max }: { readonly untilMs: number; readonly max: number }): void {
    this.#untilMs.set(key, untilMs);
    const [oldest] = this.#untilMs.keys();
    if (this.#untilMs.size > (max || ocspCacheUsual) && oldest !== undefined) this.#untilMs.delete(oldest);
  }
}
