import { testLife } from './lives.js';

testLife(1);
