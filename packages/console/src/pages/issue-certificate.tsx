import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type JsonObject, asNumber, asStringArray, asString } from '../api/fields.ts';
import { isNamePattern } from '../api/permissions.ts';
import { listCertificateRoles, type Role } from '../api/roles.ts';
import { useSession } from '../api/session.ts';
import { useQuery } from '../api/use-query.ts';
import { ActionForm, SelectField, Dialog, TextField } from '../components/forms.tsx';
import { CopyButton, MaskedValue } from '../components/masked-value.tsx';
import { EmptyState, LoadingIndicator, ApiErrorNotice } from '../components/notices.tsx';
import { IfAllowed } from '../components/if-allowed.tsx';
import { buildMountLink } from './mounts/mount-list.tsx';
import { OnlyCopyDialog } from '../components/only-copy-dialog.tsx';
import { encodePath } from '../api/request.ts';
import { formatLocalTime } from '../components/time.tsx';
import { useFieldDraft } from '../forms/use-field-draft.ts';
import { useDraft } from '../forms/use-draft.ts';
import { keepPageOpen } from '../router.ts';

/** The text of each input, by name. */
const getDraftKey = (mount: string): string => `issue ${mount}`;

/** Opens the dialog, also by itself if it has unsaved input. It renders nothing if the token may not issue. */
export function IssueCertificateButton(props: { readonly mount: string; readonly onClose?: () => void }): JSX.Element {
  const { mount } = props;
  const draft = useDraft(getDraftKey(mount));
  const [isOpen, setOpen] = useState(draft.value !== undefined);
  const close = (): void => {
    setOpen(false);
    props.onClose?.();
  };
  return (
    <IfAllowed path={`${mount}/issue/`}>
      <button type="button" onClick={() => setOpen(true)}>
        Issue
      </button>
      {isOpen ? <IssueCertificateDialog mount={mount} onClose={close} /> : null}
    </IfAllowed>
  );
}

export function IssueCertificateDialog({
  mount,
  onClose,
}: {
  readonly mount: string;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const [roles] = useQuery(`roles ${mount}`, (signal) => listCertificateRoles(session, mount, signal));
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
        <IssueForm mount={mount} roles={roles.value} onIssued={setIssued} onCancel={onClose} />
      ) : null}
    </Dialog>
  );
}

interface IssueFormProps {
  readonly mount: string;
  readonly roles: readonly Role[];
  readonly onIssued: (issued: JsonObject) => void;
  readonly onCancel: () => void;
}

function IssueForm({ mount, roles, onIssued, onCancel }: IssueFormProps): JSX.Element {
  const { request } = useSession();
  const names = roles.map(({ name }) => name);
  const draft = useFieldDraft(getDraftKey(mount));
  const bind = (name: string) => ({ name, ...draft.text(name) });
  const issue = async (field: (name: string) => string): Promise<void> => {
    const entries = ['common_name', 'alt_names', 'ip_sans', 'ttl'].map((name) => [name, field(name).trim()] as const);
    const { data } = await keepPageOpen(
      request(`${encodePath(mount)}/issue/${encodeURIComponent(field('role').trim())}`, {
        method: 'POST',
        precondition: { exempt: 'issuance' },
        body: Object.fromEntries(entries.filter(([, text]) => text !== '')),
      }),
    );
    draft.discard();
    onIssued(data);
  };
  const cancel = (): void => {
    draft.discard();
    onCancel();
  };
  return (
    <ActionForm submitLabel="Issue" onCancel={cancel} onSubmit={issue}>
      {names.some(isNamePattern) ? (
        <TextField {...bind('role')} label="Role" hint={`Allowed: ${names.join(', ')}`} isMono required />
      ) : (
        <SelectField
          name="role"
          label="Role"
          choices={names.map((role) => ({ value: role, label: role }))}
          {...draft.choice('role', names[0])}
        />
      )}
      {roles.every(({ isConfirmed }) => isConfirmed) ? null : (
        <p class="muted">These roles are named by your policies, and may not exist.</p>
      )}
      <TextField {...bind('common_name')} label="Name" isMono required autoFocus />
      <TextField {...bind('alt_names')} label="Alternative names" hint="Separated by commas" isMono />
      <TextField {...bind('ip_sans')} label="IP addresses" hint="Separated by commas" isMono />
      <TextField {...bind('ttl')} label="TTL" hint="For example, 72h. Leave empty for the role's default" />
    </ActionForm>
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
          <dt>Expires</dt>
          <dd>{formatLocalTime(asNumber(issued['expiration']) * 1000)}</dd>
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
