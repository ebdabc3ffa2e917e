import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Fields, listOf, textOf } from '../api/fields.ts';
import { listAt } from '../api/pki.ts';
import { useSession } from '../api/session.ts';
import { useRead } from '../api/use-read.ts';
import { ActionForm, Choice, Dialog, Field } from '../components/forms.tsx';
import { Copy, Hidden } from '../components/hidden.tsx';
import { Empty, Reading, Refused } from '../components/notices.tsx';

export function Issue({ mount, onClose }: { readonly mount: string; readonly onClose: () => void }): JSX.Element {
  const session = useSession();
  const [roles] = useRead(`roles ${mount}`, (signal) => listAt(session, `${mount}/roles`, signal));
  const [issued, setIssued] = useState<Fields>();
  if (issued !== undefined) return <Issued issued={issued} onClose={onClose} />;
  return (
    <Dialog title="Issue a certificate" onClose={onClose}>
      {roles.kind === 'reading' ? <Reading what="roles" /> : null}
      {roles.kind === 'refused' ? <Refused error={roles.error} where="the roles" /> : null}
      {roles.kind === 'read' && roles.value.length === 0 ? (
        <Empty title="This mount has no roles">
          <pre>lockstep write {mount}/roles/web allowed_domains=example.com allow_subdomains=true</pre>
        </Empty>
      ) : null}
      {roles.kind === 'read' && roles.value.length > 0 ? (
        <ActionForm
          doIt="Issue"
          onCancel={onClose}
          onSubmit={async (field) => {
            const body = {
              common_name: field('common_name'),
              alt_names: field('alt_names'),
              ...(field('ttl') === '' ? {} : { ttl: field('ttl') }),
            };
            setIssued(
              (await session.ask(`${mount}/issue/${encodeURIComponent(field('role'))}`, { method: 'POST', body })).data,
            );
          }}
        >
          <Choice name="role" label="Role" choices={roles.value.map((role) => ({ value: role, label: role }))} />
          <Field name="common_name" label="Name" isMono required autoFocus />
          <Field name="alt_names" label="Alternative names" hint="Separated by commas" isMono />
          <Field name="ttl" label="TTL" hint="For example, 72h. Leave empty for the role's default" />
        </ActionForm>
      ) : null}
    </Dialog>
  );
}

function Issued({ issued, onClose }: { readonly issued: Fields; readonly onClose: () => void }): JSX.Element {
  const key = textOf(issued['private_key']);
  const chain = [textOf(issued['certificate']), ...listOf(issued['ca_chain'])].join('\n');
  return (
    <Dialog title="Certificate issued" onClose={onClose}>
      <p>The private key is not stored. Copy it before you close this dialog.</p>
      <dl class="fields">
        <div>
          <dt>Private key</dt>
          <dd>
            <Hidden text={key} name="the private key" />
          </dd>
        </div>
        <div>
          <dt>Certificate and chain</dt>
          <dd>
            <Copy text={chain} name="the certificate and its chain" />
          </dd>
        </div>
      </dl>
      <button type="button" onClick={onClose}>
        Done
      </button>
    </Dialog>
  );
}
