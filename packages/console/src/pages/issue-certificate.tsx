import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type JsonObject, asStringArray, asString } from '../api/fields.ts';
import { isNamePattern } from '../api/permissions.ts';
import { listCertificateRoles } from '../api/roles.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, SelectField, Dialog, TextField } from '../components/forms.tsx';
import { CopyButton, MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { IfAllowed } from '../components/if-allowed.tsx';
import { buildMountLink } from './mounts/mount-list.tsx';
import { OnlyCopyDialog } from '../components/only-copy-dialog.tsx';

export function IssueCertificateDialog({
  mount,
  onClose,
}: {
  readonly mount: string;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const [roles] = useQuery(`roles ${mount}`, async (signal) =>
    (await listCertificateRoles(session, mount, signal)).map(({ name }) => name),
  );
  const [issued, setIssued] = useState<JsonObject>();
  if (issued !== undefined) return <IssuedCertificateDialog issued={issued} onClose={onClose} />;
  return (
    <Dialog title="Issue a certificate" onClose={onClose}>
      {roles.kind === 'loading' ? <LoadingIndicator resource="roles" /> : null}
      {roles.kind === 'failed' ? <ApiErrorNotice error={roles.error} resource="the roles" /> : null}
      {roles.kind === 'loaded' && roles.value.length === 0 ? (
        <EmptyState title="This mount has no role that you may use">
          <IfAllowed path={`${mount}/roles/`}>
            <a href={buildMountLink(mount, ['roles', ''])}>Create a role</a>
          </IfAllowed>
        </EmptyState>
      ) : null}
      {roles.kind === 'loaded' && roles.value.length > 0 ? (
        <ActionForm
          submitLabel="Issue"
          onCancel={onClose}
          onSubmit={async (field) => {
            const body = {
              common_name: field('common_name'),
              alt_names: field('alt_names'),
              ...(field('ttl') === '' ? {} : { ttl: field('ttl') }),
            };
            setIssued(
              (
                await session.request(`${mount}/issue/${encodeURIComponent(field('role'))}`, {
                  method: 'POST',
                  precondition: { exempt: 'issuance' },
                  body,
                })
              ).data,
            );
          }}
        >
          {roles.value.some(isNamePattern) ? (
            <TextField name="role" label="Role" hint={`Allowed: ${roles.value.join(', ')}`} isMono required />
          ) : (
            <SelectField name="role" label="Role" choices={roles.value.map((role) => ({ value: role, label: role }))} />
          )}
          <TextField name="common_name" label="Name" isMono required autoFocus />
          <TextField name="alt_names" label="Alternative names" hint="Separated by commas" isMono />
          <TextField name="ttl" label="TTL" hint="For example, 72h. Leave empty for the role's default" />
        </ActionForm>
      ) : null}
    </Dialog>
  );
}

function IssuedCertificateDialog({
  issued,
  onClose,
}: {
  readonly issued: JsonObject;
  readonly onClose: () => void;
}): JSX.Element {
  const key = asString(issued['private_key']);
  const chain = [asString(issued['certificate']), ...asStringArray(issued['ca_chain'])].join('\n');
  return (
    <OnlyCopyDialog
      fileName={`${asString(issued['serial_number'])}.pem`}
      text={`${key}\n${chain}\n`}
      title="Certificate issued"
      onClose={onClose}
    >
      <p>The private key is not stored. Copy or download it before you close this dialog.</p>
      <dl class="fields">
        <div>
          <dt>Serial number</dt>
          <dd>
            <code class="value">{asString(issued['serial_number'])}</code>
          </dd>
        </div>
        <div>
          <dt>Private key</dt>
          <dd>
            <MaskedValue text={key} name="the private key" />
          </dd>
        </div>
        <div>
          <dt>Certificate and chain</dt>
          <dd>
            <CopyButton text={chain} name="the certificate and its chain" />
          </dd>
        </div>
      </dl>
    </OnlyCopyDialog>
  );
}
