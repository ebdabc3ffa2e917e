// Test fixtures that generate CSRs and CAs with the openssl program, and print certificates with it.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { createTestPkiMount, getReplyData, getStringField, type RawFields } from './pki-mount.fixture.ts';

/** Runs openssl with space-separated arguments, in a temporary directory that contains `files`. Returns its output. */
export function openssl(
  command: string,
  files: { readonly [name: string]: string | Uint8Array } = {},
  encoding: BufferEncoding = 'utf8',
): string {
  const cwd = mkdtempSync(join(tmpdir(), 'lockstep-openssl-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  return execFileSync('openssl', command.trim().split(' '), { cwd, encoding, stdio: 'pipe' });
}

const configureStringType = (mask: string): string => `[req]\ndistinguished_name=dn\nstring_mask=MASK:${mask}\n[dn]`;

/**
 * Runs `openssl req` with a new P-256 key by default. `-config bmp` and `-config t61` select the subject's encoding.
 */
export function runOpensslReq(subjectAndOptions: string): string {
  const key = subjectAndOptions.includes('-newkey') ? '' : ' -newkey ec -pkeyopt ec_paramgen_curve:P-256';
  return openssl(`req -new -utf8 -nodes -keyout key -subj ${subjectAndOptions}${key}`, {
    bmp: configureStringType('0x800'),
    t61: configureStringType('0x4'),
  });
}

export interface IssuanceRequest {
  /** API path. Defaults to `sign/web` if `csr` is set, and to `issue/web` otherwise. */
  readonly path?: string;
  readonly role?: RawFields;
  /** Subject and options of the CSR to generate, as passed to `runOpensslReq`. */
  readonly csr?: string;
  readonly body?: RawFields;
}

/** Sends a request to a new mount. Returns OpenSSL's description of the certificate or CSR, and then the warnings. */
export async function issueAndDescribeWithOpenssl({ path, role = {}, csr, body }: IssuanceRequest): Promise<string> {
  const mount = await createTestPkiMount({ role, root: { issuer_name: 'root' } });
  const fields = { ttl: '1h', ...body, ...(csr === undefined ? {} : { csr: runOpensslReq(csr) }) };
  const reply = await mount.request('write', path ?? (csr === undefined ? 'issue/web' : 'sign/web'), fields);
  const data = getReplyData(reply);
  const [command, field] = 'csr' in data ? ['req', 'csr'] : ['x509', 'certificate'];
  const text = openssl(`${command} -in pem -noout -text -nameopt utf8,sep_comma_plus`, {
    pem: getStringField(data, field),
  });
  return `${text.replaceAll(/ *\n */g, '\n')}Warnings: ${reply.warnings?.join('\n') ?? 'none'}`;
}
