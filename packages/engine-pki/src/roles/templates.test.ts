import { emptyIdentity, type TemplateIdentity } from '@lockstep/contract/identity-template';
import { harnessCaller } from '@lockstep/contract/try-engine';
import { describe, expect, test } from 'vitest';
import {
  issue,
  parseIssuedCertificate,
  type RawFields,
  type TestPkiMount,
  createTestPkiMount,
} from '../pki-mount.fixture.ts';

const anna: TemplateIdentity = {
  entity: {
    id: 'e-1',
    name: 'anna',
    metadata: new Map([
      ['host', 'web-7'],
      ['wide', '*'],
      ['empty', ''],
    ]),
    aliases: [],
  },
  groups: [],
};

async function createMount(identity: TemplateIdentity, role: RawFields): Promise<TestPkiMount> {
  const caller = { ...harnessCaller, identity };
  return await createTestPkiMount({
    caller,
    role: { allowed_domains_template: true, allow_bare_domains: true, allow_subdomains: false, ...role },
  });
}

test('a domain template allows only the caller’s own value', async () => {
  const role = { allowed_domains: ['{{identity.entity.metadata.host}}.example.com', 'all.example.com'] };
  const withIdentity = await createMount(anna, role);
  expect(parseIssuedCertificate(await issue(withIdentity, { common_name: 'web-7.example.com' })).subject).toBe(
    'CN=web-7.example.com',
  );
  await expect(issue(withIdentity, { common_name: 'web-8.example.com' })).rejects.toThrow('not allowed by this role');
  const withoutIdentity = await createMount(emptyIdentity, role);
  await expect(issue(withoutIdentity, { common_name: 'web-7.example.com' })).rejects.toThrow(
    'not allowed by this role',
  );
  expect(parseIssuedCertificate(await issue(withoutIdentity, { common_name: 'all.example.com' })).subject).toBe(
    'CN=all.example.com',
  );
});

test('URI SANs support identity templates', async () => {
  const role = {
    allowed_domains: 'a.example.com',
    allowed_uri_sans_template: true,
    allowed_uri_sans: 'spiffe://example.com/{{identity.entity.name}}/*',
  };
  const mount = await createMount(anna, role);
  const fields = { common_name: 'a.example.com' };
  const certificate = parseIssuedCertificate(
    await issue(mount, { ...fields, uri_sans: 'spiffe://example.com/anna/x' }),
  );
  expect(certificate.subjectAltName).toContain('URI:spiffe://example.com/anna/x');
  await expect(issue(mount, { ...fields, uri_sans: 'spiffe://example.com/bob/x' })).rejects.toThrow('not valid');
});

describe('a template matches nothing', () => {
  test.each([
    ['if the identity value is empty', '{{identity.entity.metadata.empty}}example.com', 'example.com'],
    ['if the identity value is missing', '{{identity.entity.metadata.none}}example.com', 'example.com'],
    ['if the identity value contains a glob', '{{identity.entity.metadata.wide}}.example.com', 'b.example.com'],
  ])('%s', async (_, allowed_domains, common_name) => {
    const mount = await createMount(anna, { allowed_domains, allow_glob_domains: true, allow_subdomains: true });
    await expect(issue(mount, { common_name })).rejects.toThrow('not allowed by this role');
  });

  test('except for a glob with allow_globs_in_identity_templates', async () => {
    const role = { allowed_domains: '{{identity.entity.metadata.wide}}.example.com', allow_glob_domains: true };
    const mount = await createMount(anna, { ...role, allow_globs_in_identity_templates: true });
    expect(parseIssuedCertificate(await issue(mount, { common_name: 'b.example.com' })).subject).toBe(
      'CN=b.example.com',
    );
  });
});
