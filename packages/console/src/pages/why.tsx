import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Fields, fieldsOf, listOf, textOf } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { ActionForm, Field } from '../components/forms.tsx';
import { Copy } from '../components/hidden.tsx';
import { localTime } from '../components/time.tsx';
import { linkTo } from '../place.ts';
import { Highlighted } from './policy.tsx';

/** Why a request was refused: the rules that matched, what was missing, the smallest rule that would allow it. */
export function Why({ id }: { readonly id: string }): JSX.Element {
  const session = useSession();
  const [told, setTold] = useState<Fields>();
  return (
    <>
      <nav class="trail" aria-label="Where this is">
        <a href={linkTo('access')}>Access</a>
        <span>Why was it refused?</span>
      </nav>
      <h1>Why was it refused?</h1>
      <p>
        A refusal ends with “lockstep policy explain” and an id. It is judged again, by the policies as they are now.
      </p>
      <ActionForm
        doIt="Explain"
        onSubmit={async (field) => {
          const wanted = field('id').trim().split(/\s+/).at(-1);
          setTold((await session.ask('sys/policies/explain', { method: 'POST', body: { id: wanted } })).data);
        }}
      >
        <Field name="id" label="The id in the refusal" value={id} isMono required autoFocus />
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
      <p class={isAllowed ? 'told yes' : 'told no'}>
        <code>{textOf(told['path'])}</code> {isAllowed ? 'It would be allowed now.' : textOf(told['reason'])}
      </p>
      <dl class="settings">
        <div>
          <dt>Asked by</dt>
          <dd>
            {textOf(told['display_name'])}, {localTime(Date.parse(textOf(told['refused_at'])))}
          </dd>
        </div>
        <div>
          <dt>Needs</dt>
          <dd class="mono">{listOf(told['needed_capabilities']).join(' or ')}</dd>
        </div>
        <div>
          <dt>Its policies</dt>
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
            The smallest rule that would allow it <Copy text={suggested} />
          </h3>
          <pre class="code">
            <Highlighted text={suggested} />
          </pre>
        </>
      )}
    </section>
  );
}
