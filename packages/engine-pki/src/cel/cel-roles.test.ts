import { describe, expect, it } from 'vitest';
import { buildCsrPem, generateTestKeyPair } from '@lockstep/x509/csr.fixture';
import {
  issue,
  parseIssuedCertificate,
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  getReplyData,
} from '../pki-mount.fixture.ts';

const template = (rest = ''): string =>
  `ValidationOutput{template: CertTemplate{Subject: PKIX.Name{CommonName: request.common_name}, NotAfter: now + duration(request.ttl)${rest}}}`;

async function createMountWithProgram(program: RawFields): Promise<TestPkiMount> {
  const engine = await createTestPkiMount();
  await engine.request('write', 'cel/roles/web', { cel_program: program });
  return engine;
}

const baseRequest = { common_name: 'a.example.com', ttl: '1h' };

describe('a CEL role', () => {
  it('issues the program’s template, or rejects with the program’s message', async () => {
    const engine = await createMountWithProgram({
      variables: [
        { name: 'ours', expression: "request.common_name.endsWith('.example.com')" },
        {
          name: 'output',
          expression: template(
            ', DNSNames: [request.common_name], KeyUsage: KeyUsage.KeyUsageDigitalSignature, ' +
              'ExtKeyUsage: [ExtKeyUsage.ExtKeyUsageServerAuth], ' +
              "URIs: [url.URL{Scheme: 'spiffe', Host: 'a.b', Path: '/c'}], " +
              "IPAddresses: [net.IP{IP: b'\\x7f\\x00\\x00\\x01'}]",
          ),
        },
      ],
      expression: "ours ? output : 'not one of our names'",
    });
    const certificate = parseIssuedCertificate(await issue(engine, baseRequest, 'cel/issue/web'));
    expect(certificate.subject).toBe('CN=a.example.com');
    expect(certificate.subjectAltName).toBe('DNS:a.example.com, IP Address:127.0.0.1, URI:spiffe://a.b/c');
    expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1']);
    expect(certificate.ca).toBe(false);
    await expect(issue(engine, { ...baseRequest, common_name: 'a.evil.org' }, 'cel/issue/web')).rejects.toMatchObject({
      code: 'invalid-input',
      message: 'not one of our names',
    });
  });

  it('decides whether to sign from the content of the CSR', async () => {
    const engine = await createMountWithProgram({
      expression:
        "use_csr && parsed_csr.DNSNames.all(name, name.endsWith('.example.com')) ? " +
        'ValidationOutput{template: CertTemplate{Subject: PKIX.Name{CommonName: parsed_csr.Subject.CommonName}, ' +
        'DNSNames: parsed_csr.DNSNames}} : false',
    });
    const key = await generateTestKeyPair({ type: 'ec', bits: 256 });
    const good = buildCsrPem({ key, commonName: 'a.example.com', names: { dns: ['a.example.com', 'b.example.com'] } });
    expect(parseIssuedCertificate(await issue(engine, { csr: good }, 'cel/sign/web')).subjectAltName).toBe(
      'DNS:a.example.com, DNS:b.example.com',
    );
    const bad = buildCsrPem({ key, commonName: 'a.example.com', names: { dns: ['evil.org'] } });
    await expect(issue(engine, { csr: bad }, 'cel/sign/web')).rejects.toThrow('request denied');
  });

  it.each([
    ['a CA field', ', IsCA: true', /CertTemplate has no field IsCA/],
    ['an undeclared identifier', ', DNSNames: [nobody]', /undeclared reference to 'nobody'/],
    ['a syntax error', ', ,', /expression: .*found/],
  ])('is rejected on write if it has %s', async (_, rest, expectedError) => {
    await expect(createMountWithProgram({ expression: template(rest) })).rejects.toThrow(expectedError);
  });

  it.each([
    [
      'beyond the maximum TTL',
      template(),
      { ...baseRequest, ttl: '1000h' },
      /not_after is later than this role allows/,
    ],
    [
      'with the CertSign key usage',
      template(', KeyUsage: KeyUsage.KeyUsageCertSign'),
      baseRequest,
      /for certificate authorities/,
    ],
    [
      'with an invalid DNS name',
      template(", DNSNames: ['a b']"),
      baseRequest,
      /subject alternate name a b not allowed/,
    ],
    ['without a template', 'ValidationOutput{}', baseRequest, /template is nil/],
    ['if the program reads a missing field', template(), { ttl: '1h' }, /cel_program: expression: /],
  ])('issues no certificate %s', async (_, expression, request, expectedError) => {
    const engine = await createMountWithProgram({ expression });
    await expect(issue(engine, request, 'cel/issue/web')).rejects.toMatchObject({
      code: 'invalid-input',
      message: expect.stringMatching(expectedError),
    });
  });

  it('stops a program that exceeds its time limit', async () => {
    const ten = '[0,1,2,3,4,5,6,7,8,9]';
    const nested = 'abcdefgh'.split('').reduce((inner, variable) => `${ten}.map(${variable}, ${inner})`, "'x'");
    const engine = await createMountWithProgram({ expression: `size(${nested}) > 0` });
    await expect(issue(engine, baseRequest, 'cel/issue/web')).rejects.toThrow(/timed out/);
  });

  it('limits the size of the program’s output', async () => {
    const doubled = Array.from({ length: 20 }, (_, at) => ({ name: `t${at + 1}`, expression: `t${at} + t${at}` }));
    const variables = [{ name: 't0', expression: "'a'" }, ...doubled];
    const engine = await createMountWithProgram({ variables, expression: 't20' });
    await expect(issue(engine, baseRequest, 'cel/issue/web')).rejects.toThrow(/^a{1024}…$/);
    const named = 'ValidationOutput{template: CertTemplate{DNSNames: [t20]}}';
    await engine.request('write', 'cel/roles/web', { cel_program: { variables, expression: named } });
    await expect(issue(engine, baseRequest, 'cel/issue/web')).rejects.toThrow('its certificate is too large');
  });

  it('can be listed, patched and deleted', async () => {
    const engine = await createMountWithProgram({ variables: [{ name: 'x', expression: "'no'" }], expression: 'x' });
    await engine.request('patch', 'cel/roles/web', { cel_program: { expression: "x + '!'" } });
    expect(getReplyData(await engine.request('list', 'cel/roles'))).toMatchObject({ keys: ['web'] });
    const read = getReplyData(await engine.request('read', 'cel/roles/web'));
    expect(read).toEqual({
      name: 'web',
      cel_program: { variables: [{ name: 'x', expression: "'no'" }], expression: "x + '!'" },
    });
    expect(getStringField(read, 'name')).toBe('web');
    await expect(issue(engine, baseRequest, 'cel/issue/web')).rejects.toThrow('no!');
    await engine.request('delete', 'cel/roles/web');
    await expect(issue(engine, baseRequest, 'cel/issue/web')).rejects.toThrow('CEL role not found');
  });
});
