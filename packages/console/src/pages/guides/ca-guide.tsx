import { tryParseDuration } from '@lockstep/contract/duration';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { asNumber, asString, asStringArray, type JsonObject } from '../../api/fields.ts';
import { listMounts, type Mount } from '../../api/mounts.ts';
import type { Permissions } from '../../api/permissions.ts';
import { encodePath, isStale, type Requester, readState } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { toApiError, useQuery } from '../../api/use-query.ts';
import { ErrorMessage } from '../../components/notices.tsx';
import { QueryResult } from '../../components/query-result.tsx';
import type { ClusterFileEntry } from '../../forms/cluster-file.ts';
import { GeneratedForm, type SubmittedValues } from '../../forms/generated-form.tsx';
import { listEntries } from '../../forms/resources.ts';
import { type FormSchema, readRouteForm } from '../../forms/schema.ts';
import { usePageState } from '../../forms/use-draft.ts';
import { buildLink } from '../../router.ts';
import { IssueCertificateDialog } from '../issue-certificate.tsx';
import { advance, Guide, initialProgress, MountStep, type Progress, ResourceStep } from './steps.tsx';
import type { Precondition, SeenState } from '../../api/precondition.ts';
import { formatSeconds, isEmptyValue } from '../../forms/draft.ts';

const rootTtl = '87600h';
const intermediateTtl = '43800h';
/** The limit of a mount whose `max_lease_ttl` is zero. */
const systemMaxTtlSeconds = 768 * 3_600;
const rolePresets = { allow_subdomains: 'true', max_ttl: '720h' };

/** Guides the user from an empty mount to a CA with a role that issues certificates. */
export function CaGuide({ path }: { readonly path: string }): JSX.Element {
  const [progress, setProgress] = usePageState(initialProgress);
  const [isIssuing, setIssuing] = useState(false);
  const { step, mount } = progress;
  return (
    <Guide title="Set up a certificate authority" steps={['Mount', 'Authority', 'Role', 'Done']} progress={progress}>
      {step === 0 ? (
        <MountStep settings={{ type: 'pki', max_lease_ttl: rootTtl }} path={path} onDone={setProgress} />
      ) : null}
      {step === 1 ? <AuthorityStep progress={progress} onDone={setProgress} /> : null}
      {step === 2 ? (
        <>
          <p>A role limits the names and lifetimes of the certificates that clients can request.</p>
          <ResourceStep
            mount={mount}
            path="roles"
            name="web"
            isNew
            presets={rolePresets}
            validate={requireAllowedNames}
            onSaved={({ entry }) => setProgress(advance(progress, entry))}
          />
        </>
      ) : null}
      {step === 3 ? (
        <>
          <p class="verdict">
            The CA is ready. Clients need <code>update</code> on <code>{mount}/issue/ROLE</code>, and can download its
            certificate from <code>{mount}/ca/pem</code> without a token.
          </p>
          <p class="buttons spaced">
            <button type="button" onClick={() => setIssuing(true)}>
              Issue a certificate
            </button>
            <a href={buildLink('certificates', [mount])}>Show its certificates</a>
          </p>
        </>
      ) : null}
      {isIssuing ? <IssueCertificateDialog mount={mount} onClose={() => setIssuing(false)} /> : null}
    </Guide>
  );
}

/** Refuses a role that would reject every request, so that the guide does not end with a CA that cannot be used. */
function requireAllowedNames(role: JsonObject): void {
  if (role['allow_any_name'] === true || !isEmptyValue(role['allowed_uri_sans'])) return;
  if (isEmptyValue(role['allowed_domains']))
    throw new Error('Enter an allowed domain, such as example.com. Without one, the role can issue for no domain.');
  if (!['allow_subdomains', 'allow_bare_domains', 'allow_glob_domains'].some((name) => role[name] === true))
    throw new Error('Allow subdomains, bare domains or glob domains. Otherwise no name matches an allowed domain.');
}

/** Fields that control the response or select an existing key. The guide generates a key and shows no response. */
const omittedFields = ['format', 'private_key_format', 'remove_roots_from_chain', 'key_ref', 'external_key_ref'];

async function readAuthorityOptions(
  request: Requester,
  permissions: Permissions,
  mount: string,
  signal: AbortSignal,
): Promise<{
  readonly hasCa: boolean;
  readonly state: SeenState;
  readonly mounts: readonly Mount[];
  readonly signers: readonly string[];
  readonly form: FormSchema;
}> {
  // The state is read first, so that it is never newer than the list.
  const state = await readState(request, `${encodePath(mount)}/config/issuers`, signal);
  const mounts = await listMounts(request, 'secret', signal);
  const [issuers, signers, form] = await Promise.all([
    listEntries(request, `${mount}/issuers`, signal),
    listSigners(request, permissions, mounts, signal),
    readRouteForm(request, `${mount}/root/generate/internal`, signal),
  ]);
  const fields = form.fields
    .filter(({ name }) => !omittedFields.includes(name))
    .map((field) => ({ ...field, isRequired: field.name === 'common_name' }));
  return { hasCa: issuers.length > 0, state, mounts, signers, form: { ...form, fields } };
}

/** Lists the mounts whose default issuer has a key, and which the user may ask to sign an intermediate CA. */
async function listSigners(
  request: Requester,
  { can }: Permissions,
  mounts: readonly Mount[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const candidates = mounts.filter(
    ({ type, path }) => type === 'pki' && can(`${path}/root/sign-intermediate`, 'update'),
  );
  const signers = await Promise.all(
    candidates.map(async ({ path }) => {
      const issuers = await listEntries(request, `${path}/issuers`, signal);
      return issuers.some(({ info }) => info['is_default'] === true && asString(info['key_id']) !== '') ? [path] : [];
    }),
  );
  return signers.flat();
}

function AuthorityStep(props: {
  readonly progress: Progress;
  readonly onDone: (progress: Progress) => void;
}): JSX.Element {
  const { progress, onDone } = props;
  const { mount } = progress;
  const { request, permissions } = useSession();
  const [options, refresh] = useQuery(mount, (signal) => readAuthorityOptions(request, permissions, mount, signal));
  const [failure, setFailure] = useState('');
  const withTtl = ({ changes, choice: signer }: SubmittedValues): JsonObject =>
    'not_after' in changes ? changes : { ttl: signer === '' ? rootTtl : intermediateTtl, ...changes };
  const declare = (values: SubmittedValues): ClusterFileEntry => ({
    section: 'pki',
    name: mount,
    fields: { common_name: '', ...withTtl(values), ...(values.choice === '' ? {} : { issuer: values.choice }) },
  });
  const submit = async (values: SubmittedValues, state: SeenState): Promise<void> => {
    const fields = withTtl(values);
    requireValidIssuerName(asString(fields['issuer_name']));
    requireAllowedTtl(await listMounts(request, 'secret'), values.choice || mount, asString(fields['ttl']));
    try {
      await generateCa(request, { mount, signer: values.choice, state }, fields);
      onDone(advance(progress, declare(values)));
    } catch (cause) {
      // If the mount has a CA now, the refresh removes the form together with its error.
      setFailure(
        isStale(cause) ? 'Your CA was not generated, because another one has been added.' : toApiError(cause).message,
      );
      // A failed signing also changes the mount's state, because it adds and deletes a key.
      refresh();
      const issuers = await listEntries(request, `${mount}/issuers`).catch(() => []);
      if (issuers.length > 0) return;
      if (!isStale(cause)) throw cause;
      throw new Error("No CA was generated, because this mount's issuers have changed. Try again.", { cause });
    }
  };
  return (
    <QueryResult query={options} resource="the CA">
      {({ hasCa, state, mounts, signers, form }) =>
        hasCa ? (
          <>
            <ErrorMessage text={failure} />
            <p>This mount already has a CA.</p>
            <button type="button" onClick={() => onDone(advance(progress))}>
              Continue
            </button>
          </>
        ) : (
          <>
            <p>
              The private key never leaves the cluster. Without a TTL, a root lasts ten years and an intermediate five.
              The mount that signs must allow that TTL, and an intermediate must not outlive its issuer.
            </p>
            <GeneratedForm
              draftKey={`${mount} CA`}
              form={form}
              selection={{
                label: 'Signed by',
                choices: [
                  { value: '', label: `Itself: a root CA${describeLimit(mounts, mount, rootTtl)}` },
                  ...signers.map((path) => ({
                    value: path,
                    label: `${path}/: an intermediate CA${describeLimit(mounts, path, intermediateTtl)}`,
                  })),
                ],
              }}
              submitLabel="Continue"
              declare={declare}
              onSubmit={(values) => submit(values, state)}
            />
          </>
        )
      }
    </QueryResult>
  );
}

/** Returns the maximum TTL of the mount at `path`, if it is less than `ttl`. */
function findExceededLimit(mounts: readonly Mount[], path: string, ttl: string): string | undefined {
  const settings = mounts.find((mount) => mount.path === path)?.settings;
  const maxSeconds = asNumber(settings?.['max_lease_ttl']) || systemMaxTtlSeconds;
  return (tryParseDuration(ttl) ?? 0) > maxSeconds ? formatSeconds(maxSeconds) : undefined;
}

function describeLimit(mounts: readonly Mount[], path: string, defaultTtl: string): string {
  const limit = findExceededLimit(mounts, path, defaultTtl);
  return limit === undefined ? '' : `, for at most ${limit}`;
}

/** Refuses a TTL that the server would shorten, because the CA would expire earlier than the guide has said. */
function requireAllowedTtl(mounts: readonly Mount[], path: string, ttl: string): void {
  const limit = findExceededLimit(mounts, path, ttl);
  if (limit === undefined) return;
  throw new Error(
    `No CA was generated: ${path}/ allows a TTL of at most ${limit}, not ${ttl}. Raise "Max lease TTL" in its mount settings, or enter a shorter TTL.`,
  );
}

/** Applies the server's rule in advance, because an intermediate CA gets its name only after its import. */
function requireValidIssuerName(name: string): void {
  if (name !== 'default' && /^(\w([\w.-]{0,126}\w)?)?$/.test(name)) return;
  throw new Error(
    'Issuer name must be at most 128 letters, digits and _, with - and . only within. It must not be "default".',
  );
}

/** Generates a root CA, or an intermediate CA if `signer` names a mount. */
async function generateCa(
  request: Requester,
  { mount, signer, state }: { readonly mount: string; readonly signer: string; readonly state: SeenState },
  fields: JsonObject,
): Promise<void> {
  const post = (
    path: string,
    body: JsonObject,
    precondition: Precondition = { exempt: 'continuation' },
  ): ReturnType<Requester> => request(encodePath(path), { method: 'POST', precondition, body });
  if (signer === '') {
    await post(`${mount}/root/generate/internal`, fields, state);
    return;
  }
  const { key_type, key_bits, key_name, issuer_name, ...subject } = fields;
  const { data } = await post(
    `${mount}/intermediate/generate/internal`,
    {
      common_name: fields['common_name'],
      key_type,
      key_bits,
      key_name,
    },
    state,
  );
  const signing = { ...subject, csr: data['csr'], format: 'pem_bundle', enforce_leaf_not_after_behavior: true };
  const signed = await post(`${signer}/root/sign-intermediate`, signing).catch(async (cause: unknown) => {
    const keyPath = `${mount}/key/${asString(data['key_id'])}`;
    await deleteUnusedKey(request, keyPath).catch(() => {
      throw new Error(`The signing failed, and left the unused key ${keyPath}: ${toApiError(cause).message}`, {
        cause,
      });
    });
    throw cause;
  });
  const imported = await post(`${mount}/intermediate/set-signed`, {
    certificate: asString(signed.data['certificate']),
  });
  const [issuer = ''] = asStringArray(imported.data['imported_issuers']);
  try {
    await post(`${mount}/config/issuers`, { default: issuer });
    if (issuer_name !== undefined) await post(`${mount}/issuer/${issuer}`, { issuer_name });
  } catch (cause) {
    const problem = 'The CA was imported, but making it the default issuer or naming it failed';
    throw new Error(`${problem}: ${toApiError(cause).message}`, { cause });
  }
}

/** Deletes the key of a request that was not signed. The server refuses to delete a key that an issuer uses. */
async function deleteUnusedKey(request: Requester, path: string): Promise<void> {
  const { state } = await request(encodePath(path));
  await request(encodePath(path), { method: 'DELETE', precondition: state });
}
