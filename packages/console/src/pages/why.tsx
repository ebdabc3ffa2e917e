import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Fields, fieldsOf, listOf, textOf } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { ActionForm, Field } from '../components/forms.tsx';
import { Copy } from '../components/hidden.tsx';
import { localTime } from '../components/time.tsx';
import { linkTo } from '../place.ts';
import { Highlighted } from './policy.tsx';

/**
 * Explains a denied request: the matching rules, the missing capabilities and the narrowest rule that would allow it.
 */
export function Why({ id }: { readonly id: string }): JSX.Element {
  const session = useSession();
  const [told, setTold] = useState<Fields>();
  return (
    <>
      <nav class="trail" aria-label="Breadcrumb">
        <a href={linkTo('access')}>Access</a>
        <span>Explain a denied request</span>
      </nav>
      <h1>Explain a denied request</h1>
      <p>
        A permission error ends with “lockstep policy explain” and an ID. Enter the ID to evaluate the request against the current policies.
      </p>
      <ActionForm
        doIt="Explain"
        onSubmit={async (field) => {
          const wanted = field('id').trim().split(/\s+/).at(-1);
          setTold((await session.ask('sys/policies/explain', { method: 'POST', body: { id: wanted } })).data);
        }}
      >
        <Field name="id" label="ID from the error" value={id} isMono required autoFocus />
      </ActionForm>
      {told === undefined ? null : <Told told={told} />}
    </>
  );
}

function Told({ told }: { readonly told: Fields }): JSX.Element {
  const isAllowed = told['allowed_now'] === true;
  const rules = Array.isArray(told['matched_rules']) ? told['matched_rules'].map(fieldsOf) : [];
  const suggested = textOf(told['suggested_rule']);
  return (
    <section class="panel" role="status">
      <p class={isAllowed ? 'verdict yes' : 'verdict no'}>
        <code>{textOf(told['path'])}</code> {isAllowed ? 'It would be allowed now.' : textOf(told['reason'])}
      </p>
      <dl class="settings">
        <div>
          <dt>Requested by</dt>
          <dd>
            {textOf(told['display_name'])}, {localTime(Date.parse(textOf(told['refused_at'])))}
          </dd>
        </div>
        <div>
          <dt>Required capability</dt>
          <dd class="mono">{listOf(told['needed_capabilities']).join(' or ')}</dd>
        </div>
        <div>
          <dt>Token policies</dt>
          <dd>
            {listOf(told['policies']).map((name) => (
              <a key={name} class="tag" href={linkTo('access', ['policy', name])}>
                {name}
              </a>
            ))}
          </dd>
        </div>
      </dl>
      {rules.length > 0 ? <h3>Rules that matched</h3> : null}
      {rules.map((rule, at) => (
        <p key={at} class="mono small">
          {Object.values(rule)
            .map((value) => (Array.isArray(value) ? value.join(', ') : textOf(value)))
            .join(' · ')}
        </p>
      ))}
      {suggested === '' || isAllowed ? null : (
        <>
          <h3>
            Suggested rule <Copy text={suggested} />
          </h3>
          <pre class="code">
            <Highlighted text={suggested} />
          </pre>
        </>
      )}
    </section>
  );
}
