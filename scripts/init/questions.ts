/** Asks for the name, the machines and the bucket. */
import { SettingsError } from '../../cluster/settings/checks.js';
import { amazonRegion, endpointMistakes, noBucket, readValue, type Flag, type Values } from './values.js';

/** Shows the text, and gives the trimmed answer. */
export type Ask = (question: string) => Promise<string>;

interface Question {
  readonly flag: Flag;
  readonly text: string;
  /** An empty answer leaves the value out. @default false */
  readonly isOptional?: boolean;
  /** @default - always */
  readonly appliesTo?: (values: Values) => boolean;
}

const hasBucket = ({ bucket }: Values) => bucket !== undefined && bucket !== noBucket;

const questions: readonly Question[] = [
  { flag: 'name', text: 'What is the name of the cluster, such as shop-db?' },
  {
    flag: 'hosts',
    text:
      'Which machines run the servers, such as deploy@10.0.0.1 deploy@10.0.0.2 deploy@10.0.0.3?\n' +
      'Leave this empty to run three servers on this computer.',
    isOptional: true,
  },
  {
    flag: 'bucket',
    text: 'Which S3 bucket gets the backups? Leave this empty to have no backups.',
    isOptional: true,
    appliesTo: ({ hosts }) => hosts === undefined,
  },
  {
    flag: 'bucket',
    text: `Which S3 bucket gets the backups? If the data needs no backups, answer ${noBucket}.`,
    appliesTo: ({ hosts }) => hosts !== undefined,
  },
  {
    flag: 'endpoint',
    text: "What is the host of the bucket's store, such as s3.eu-west-1.amazonaws.com?",
    appliesTo: hasBucket,
  },
  {
    flag: 'region',
    text: "What is the bucket's region? Leave this empty for us-east-1.",
    isOptional: true,
    appliesTo: (values) => hasBucket(values) && amazonRegion(values.endpoint) === undefined,
  },
];

/** `given` with the answers. It skips the questions that a flag has answered. */
export async function withAnswers(given: Values, ask: Ask): Promise<Values> {
  let values = given;
  for (const question of questions) {
    if (question.flag in values || question.appliesTo?.(values) === false) continue;
    values = { ...values, ...(await answerTo(question, values, ask)) };
  }
  return values;
}

/** A wrong answer gets its explanation, and the question again. */
async function answerTo({ flag, text, isOptional = false }: Question, earlier: Values, ask: Ask): Promise<Values> {
  let mistakes: readonly string[] = [];
  for (;;) {
    const answer = await ask([...mistakes, text, '> '].join('\n'));
    if (answer === '' && isOptional) return {};
    try {
      const value = readValue(flag, answer);
      mistakes = flag === 'endpoint' ? endpointMistakes({ ...earlier, ...value }) : [];
      if (mistakes.length === 0) return value;
    } catch (error) {
      if (!(error instanceof SettingsError)) throw error;
      ({ mistakes } = error);
    }
  }
}
