"""What the registry's conventions and Terraform's arithmetic mean for functions and auto scaling."""

from templates.declaring import Project, triggers_of


def test_a_function_labeled_this_has_the_label_of_its_module(tmp_path):
    consumer = """
        resource "aws_dynamodb_table" "this" {
          name = "books"
          stream_enabled = true
          stream_view_type = "KEYS_ONLY"
          KEYS
        }
        resource "aws_lambda_function" "this" { function_name = "consumer" }
        resource "aws_lambda_event_source_mapping" "this" {
          function_name = aws_lambda_function.this.arn
          event_source_arn = aws_dynamodb_table.this.stream_arn
          starting_position = "LATEST"
        }
    """
    files = {"main.tf": 'module "audit" { source = "./consumer" }', "consumer/main.tf": consumer}
    [(_, names, _)] = triggers_of(Project(tmp_path, files).read())
    assert "audit" in names


def test_a_computed_target_keeps_its_scaling_policy(tmp_path):
    module = """
        module "books" {
          source = "terraform-aws-modules/dynamodb-table/aws"
          name = "books"
          hash_key = "id"
          attributes = [{ name = "id", type = "S" }]
          billing_mode = "PROVISIONED"
          read_capacity = 5
          write_capacity = 5
          autoscaling_enabled = true
          autoscaling_read = { max_capacity = 50, target_value = 100 / 1.5 }
        }
    """
    [table] = Project(tmp_path, {"main.tf": module}).read().tables
    assert "application-autoscaling:PutScalingPolicy" in dict(table.updates)
