import { Body, Controller, HttpCode, Param, Post } from "@nestjs/common";
import { Votes } from "./votes";

@Controller("votes")
export class VotesController {
  // With a function in a field, the class itself gets a proxy. Nest keeps the decorators of parameters on the class.
  private present = (votes: number) => ({ votes });

  @Reflect.metadata("unit", "votes")
  static limit = 10;

  constructor(private votes: Votes) {}

  @Post(":id")
  @HttpCode(202)
  async add(@Param("id") id: string, @Body("count") count: number) {
    return this.present(await this.votes.add(id, count));
  }
}
